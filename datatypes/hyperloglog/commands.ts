/** PFADD, PFCOUNT and PFMERGE: estimate the number of distinct elements in at most 12 KB. */
import { key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { NONE } from '../store/arena.js';
import { BlockMixer, MIN_MIXED_BYTES } from './block-mixer.js';
import { hashElement, INDEX_BITS, REGISTERS } from './element-hash.js';
import { pfdebug, pfselftest } from './pfdebug.js';
import { asHyperLogLog, estimateRegisters, HyperLogLog, newRegisters } from './value.js';

/** The HyperLogLog of the key in argument 1, for writing. A missing one is created, with room for `elements`. */
function forWrite(call: Call, elements = 0): { value: HyperLogLog; created: boolean } {
  const ref = asHyperLogLog(call, call.write(1));
  if (ref === NONE) return { value: HyperLogLog.create(call, elements), created: true };
  const value = new HyperLogLog(call, ref);
  value.makeWritable();
  return { value, created: false };
}

const pfadd = command(
  {
    name: 'pfadd',
    group: 'hyperloglog',
    since: '2.8.9',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'insert'])],
    args: [keyArg(), text('element', { optional: true, multiple: true })],
    complexity: 'O(N) for N elements.',
    summary: 'Adds elements to a HyperLogLog, creating it if necessary.',
  },
  (call) => {
    const { value, created } = forWrite(call, call.argc - 2);
    let changes = created ? 1 : 0;
    let i = 2;
    try {
      for (; i < call.argc; i++) {
        const mixer =
          call.length(i) < MIN_MIXED_BYTES ? undefined : call.keyspace.singleton(BlockMixer);
        const place = hashElement(call.buffer, call.start(i), call.end(i), mixer);
        if (value.raise(place & (REGISTERS - 1), place >>> INDEX_BITS)) changes++;
      }
    } finally {
      if (changes > 0) {
        value.invalidateCache();
        call.changed(1, EventClass.string, 'pfadd', changes);
        // A damaged HyperLogLog has refused element `i`: those before it stay added.
        if (i < call.argc) call.effects.propagateAs(call.wordsAfter([], 0, i));
      }
    }
    call.reply.integer(changes > 0 ? 1 : 0);
  },
  FAST_PATH,
);

/** Merges the HyperLogLog of the key in argument `i` into the scratch registers. Returns whether it is dense. */
function merge(call: Call, i: number): boolean {
  const ref = asHyperLogLog(call, call.read(i));
  if (ref === NONE) return false;
  const value = new HyperLogLog(call, ref);
  value.mergeIntoWasm();
  return value.isDense;
}

/** The estimate for the key in argument 1: the cached one or, after changes, a new one, which is then cached. */
function countOne(call: Call): number | bigint {
  const ref = asHyperLogLog(call, call.readToChange(1));
  if (ref === NONE) return 0;
  const value = new HyperLogLog(call, ref);
  value.makeWritable();
  const cached = value.cachedEstimate;
  if (cached !== null) return cached;
  const estimate = value.estimate();
  value.cacheEstimate(estimate);
  // Caching changes the value, and so is propagated, but it sends no keyspace event.
  if (call.effects.hasListeners) call.effects.changed(call.db, call.bytes(1), 1);
  else call.effects.dirty++;
  return estimate;
}

function countUnion(call: Call): number | bigint {
  newRegisters(call);
  for (let i = 1; i < call.argc; i++) merge(call, i);
  return estimateRegisters(call);
}

const pfcount = command(
  {
    name: 'pfcount',
    group: 'hyperloglog',
    since: '2.8.9',
    arity: -2,
    flags: ['readonly'],
    keys: [key(1, ['RW', 'access'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity:
      'O(N) for N keys, each of 16,384 registers. The count of a single key is cached until it changes.',
    summary: 'Estimates the number of distinct elements that were added to HyperLogLogs.',
  },
  (call) => call.reply.integer(call.argc === 2 ? countOne(call) : countUnion(call)),
  { takesFastPath: true, mayReplicate: true },
);

const pfmerge = command(
  {
    name: 'pfmerge',
    group: 'hyperloglog',
    since: '2.8.9',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['RW', 'access', 'insert']), key(2, ['RO', 'access'], -1)],
    args: [keyArg('destkey'), keyArg('sourcekey', { optional: true, multiple: true, keySpec: 1 })],
    complexity: 'O(N) for N keys, each of 16,384 registers.',
    summary: 'Merges the source HyperLogLogs into the destination.',
  },
  (call) => {
    const registers = newRegisters(call);
    let dense = false;
    for (let i = 1; i < call.argc; i++) dense = merge(call, i) || dense;
    const { value } = forWrite(call);
    if (dense) {
      if (!value.isDense) value.makeDense();
      value.copyFromWasm();
    } else {
      for (let i = 0; i < registers.length; i++) {
        const count = registers[i] as number;
        if (count > 0) value.raise(i, count);
      }
    }
    value.invalidateCache();
    call.changed(1, EventClass.string, 'pfadd');
    call.reply.ok();
  },
);

export const HYPERLOGLOG_COMMANDS: readonly Command[] = [
  ...[pfadd, pfcount, pfmerge, pfdebug, pfselftest],
];
