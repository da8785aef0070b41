/** ZUNION, ZINTER and their STORE forms with AGGREGATE COUNT. A result that Valkey would not compute is propagated. */
import type { Call } from '../../../datatypes/command/call.js';
import type { Command } from '../../../datatypes/command/command.js';
import {
  replyCombined,
  storeCombined,
  zinter,
  zinterstore,
  zunion,
  zunionstore,
} from '../../../datatypes/sorted-set/operations.js';
import { openSortedSet } from '../../../datatypes/sorted-set/value.js';
import { NONE } from '../../../datatypes/store/arena.js';
import { copied } from '../../../protocol/bytes/byte-views.js';
import { formatDouble } from '../../../protocol/bytes/doubles.js';
import { word } from '../../../protocol/spec.js';
import type { Word } from '../../../protocol/words.js';
import { choicesWith, usedRedisSyntax, variant } from './variant.js';

const MEMBERS_PER_REQUEST = 512;

function store(call: Call, operation: 'union' | 'inter'): void {
  const { effects } = call;
  const { dirty } = effects;
  if (!storeCombined(call, operation, true)) return;
  usedRedisSyntax(call);
  effects.propagateNothing();
  if (effects.propagates && effects.dirty > dirty) propagateResult(call);
}

function propagateResult(call: Call): void {
  const { effects, keyspace } = call;
  const ref = call.db.entryOf(call.buffer, call.start(1), call.end(1));
  effects.propagateAs(['DEL', call.bytes(1)]);
  if (ref === NONE) return;
  const set = openSortedSet(keyspace, ref, 1);
  for (let from = 0; from < set.size; from += MEMBERS_PER_REQUEST) {
    const words: Word[] = ['ZADD', call.bytes(1)];
    set.walk(
      from,
      Math.min(MEMBERS_PER_REQUEST, set.size - from),
      false,
      (bytes, start, end, score) => {
        words.push(formatDouble(score), copied(bytes, start, end));
      },
    );
    effects.propagateAs(words);
  }
}

function withCount(command: Command, run: Command['run']): Command {
  return variant(
    command,
    run,
    choicesWith(command, 'aggregate', word('COUNT', { redisSince: '8.8.0' })),
  );
}

export const SORTED_SET_COMMANDS: readonly Command[] = [
  withCount(zunion, (call) => replyCombined(call, 'union', true)),
  withCount(zinter, (call) => replyCombined(call, 'inter', true)),
  withCount(zunionstore, (call) => store(call, 'union')),
  withCount(zinterstore, (call) => store(call, 'inter')),
];
