/** Random scripts get the same reply from Valkey and from the engine. */
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { longRunSize } from '../helpers/long-run.js';
import { type EngineWishes, protectedEngine } from '../helpers/lua-engine.js';
import { flowProgram } from '../helpers/lua-flow-programs.js';
import {
  numberProgram,
  patternProgram,
  recordProgram,
  sortProgram,
} from '../helpers/lua-library-programs.js';
import { brokenProgram, randomProgram, tableProgram } from '../helpers/lua-programs.js';
import { evaluate } from '../helpers/lua-replies.js';
import { readCorpus } from '../helpers/record-corpus.js';
import { needReference } from '../helpers/reference.js';
import { seeded } from '../helpers/seeded.js';

const PROGRAMS = Number(process.env.COUNT ?? longRunSize(20, 100));
const LEXER = fileURLToPath(
  new URL('../../../tests/scripting/corpus/lexer.jsonl', import.meta.url),
);

/** A reply without the sign of NaN, which JavaScript hides, and without lengths, which depend on it. */
const comparable = (reply: string): string =>
  reply.replace(/\$\d+\r\n/g, '$\r\n').replaceAll('-nan', 'nan');

/** Runs scripts on both servers, up to the first difference. */
async function compare(
  t: Test,
  count: number,
  next: (random: () => number) => string,
  wishes: EngineWishes = {},
) {
  const real = await needReference(t);
  if (real === null) return;
  const seed = seeded(t);
  const random = () => seed.int(2 ** 30) / 2 ** 30;
  const engine = protectedEngine({ ticks: Number.POSITIVE_INFINITY, ...wishes });
  for (let i = 0; i < count; i++) {
    const program = next(random);
    const reply = await real.wire.send(['EVAL', Buffer.from(program, 'latin1'), '0']);
    const ours = comparable(evaluate(engine, program));
    const theirs = comparable(reply.toString('latin1'));
    if (ours === theirs) continue;
    t.equal(ours, theirs, program);
    return;
  }
  t.pass(`${count} programs`);
}

t.test('Random scripts return the same as on Valkey', async (t) => {
  await compare(t, PROGRAMS, (random) => randomProgram(random));
});

t.test('Random loops and calls do the same as on Valkey', async (t) => {
  await compare(t, PROGRAMS, flowProgram);
});

t.test('Tables have the same layout as on Valkey, whatever was set and removed', async (t) => {
  await compare(t, PROGRAMS, (random) => tableProgram(random));
});

for (const next of [patternProgram, numberProgram, recordProgram, sortProgram]) {
  t.test(`Libraries return the same as on Valkey, also with pauses: ${next.name}`, async (t) => {
    await compare(t, PROGRAMS, next);
    await compare(t, PROGRAMS / 4, next, { hotEntries: 2, leaveEvery: 23 });
  });
}

t.test('Invalid scripts get the same error messages as on Valkey', async (t) => {
  const programs = readCorpus(LEXER).map(({ script }) => script);
  await compare(t, 10 * PROGRAMS, (random) => compileOnly(brokenProgram(random, programs)));
});

/** A script that compiles another one and returns the error. */
function compileOnly(program: string): string {
  const escaped = program.replace(
    /[^ -!#-[\]-~]/g,
    (each) => `\\${`${each.charCodeAt(0)}`.padStart(3, '0')}`,
  );
  return `local f, problem = loadstring("${escaped}", "=chunk") return problem or "fine"`;
}
