/**
 * Lua snippets whose replies were recorded from Valkey.
 *
 * `tests/helpers/record-corpus.ts` records them.
 */
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { protectedEngine } from '../helpers/lua-engine.js';
import { evaluate, withoutAddresses } from '../helpers/lua-replies.js';
import { readCorpus } from '../helpers/record-corpus.js';
import { slowTest } from '../helpers/slow.js';

const FOLDER = fileURLToPath(new URL('../../../tests/scripting/corpus/', import.meta.url));

const FILES = [
  ...['numbers', 'lexer', 'operators', 'tables', 'errors', 'coroutines', 'base-with-libraries'],
];

for (const file of [...FILES, 'insecure-api']) {
  t.test(`Snippets of ${file} get the reply of Valkey`, async (t) => {
    const engine = protectedEngine({ insecure: file === 'insecure-api' });
    for (const { script, reply } of readCorpus(`${FOLDER}${file}.jsonl`)) {
      t.equal(withoutAddresses(evaluate(engine, script)), withoutAddresses(reply), script);
    }
  });
}

slowTest(
  'Snippets get the same reply when they are paused at every call and loop iteration',
  async (t) => {
    const engine = protectedEngine({ ticks: Number.POSITIVE_INFINITY, leaveEvery: 1 });
    for (const file of FILES) {
      for (const { script, reply } of readCorpus(`${FOLDER}${file}.jsonl`)) {
        if (/[0-9]{5}/.test(script)) continue; // loops so long that leaving them takes minutes
        t.equal(withoutAddresses(evaluate(engine, script)), withoutAddresses(reply), script);
      }
    }
  },
);
