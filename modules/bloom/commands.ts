/**
 * The commands of the Bloom module.
 *
 * What creates a key is propagated as BF.INSERT with all its properties, so that a replica has the same seed whatever
 * its settings. Items that were refused are never propagated: a replica obeys without a limit, and would add them.
 */

import { filled } from '../../datatypes/store/collection.js';
import { ownText } from '../../protocol/bytes/byte-views.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import { BUSY_KEY } from '../../protocol/refusals/keys.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  type ArgumentSpec,
  addValue,
  type Call,
  command,
  double,
  EventClass,
  integer,
  key,
  keyArg,
  type ModuleCommand,
  type ModuleCommandSpec,
  type ModuleHost,
  many,
  oneOf,
  optional,
  readValue,
  text,
  word,
  writeValue,
} from '../built-in.js';
import { DIALECTS } from './dialects.js';
import { BloomFilter } from './filter.js';
import { BLOOM_TYPE, decodeFilter } from './format.js';
import { ItemHash, SEED_BYTES } from './hash.js';
import { INFO_WORDS, REDIS_INFO_WORDS } from './info.js';
import {
  type BloomSettings,
  type CreationOptions,
  defaultOptions,
  readInsertOptions,
} from './options.js';
import {
  FILTER_FULL,
  ITEM_EXISTS,
  NOT_FOUND,
  OVER_MEMORY_LIMIT,
  RATE_DEGRADES,
  SCALE_NONSCALING,
  SCALE_OVER_MEMORY_LIMIT,
  SCALE_RATE_DEGRADES,
  TOO_MANY_FILTERS,
} from './refusals.js';
import {
  bitBytesFor,
  errorRateOf,
  filterSize,
  MAX_BIT_BYTES,
  MAX_CAPACITY,
  MAX_FILTERS,
  nextCapacity,
  objectSize,
  scaledCapacity,
} from './sizing.js';

type Host = ModuleHost<BloomSettings>;

/** The seed under `bf.bloom-use-random-seed no`. */
const FIXED_SEED = ownText(
  '590ff522ea7811daa714d8093b3e7bd91d898a733e988887307f97cd28073383',
  'hex',
);

const READS = { flags: ['readonly', 'fast'], acl: ['read', 'fast', 'bloom'] } as const;
const WRITES = { flags: ['write', 'denyoom', 'fast'], acl: ['write', 'fast', 'bloom'] } as const;
const LOADS = { flags: ['write', 'denyoom'], acl: ['write', 'bloom'] } as const;

const KEY_AND_ITEM = [keyArg(), text('item')];
const KEY_AND_ITEMS = [keyArg(), many(text('item'))];
const RESERVE_ARGS = [keyArg(), double('error-rate'), integer('capacity')];
const EXPANSION = integer('factor', { token: 'EXPANSION' });
const NONSCALING = word('NONSCALING');
const SCALING = optional(oneOf('scaling', [EXPANSION, NONSCALING]));

function infoArgs(fields: readonly string[]): ArgumentSpec[] {
  const choices = fields.map((field) => word(field.toUpperCase()));
  return [keyArg(), optional(oneOf('field', choices))];
}

/** valkey-bloom gives all commands arity -1 and one key spec, and each checks the number of its arguments itself. */
function bloomCommand(
  spec: Omit<ModuleCommandSpec, 'arity' | 'keys'>,
  [fewest, most]: readonly [number, number],
  run: (call: Call, host: Host) => void,
): ModuleCommand<BloomSettings> {
  const keys = [key(1, ['RW', 'access', 'update'])];
  const checkedRun = (call: Call, host: Host) => {
    if (call.argc < fewest || call.argc > most) throw wrongArity(spec.name);
    try {
      run(call, host);
    } catch (error) {
      throw DIALECTS[host.emulate].texts.get(error) ?? error;
    }
  };
  return command({ ...spec, arity: -1, keys }, checkedRun, { takesFastPath: true });
}

export const BLOOM_COMMANDS = [
  bloomCommand(
    {
      name: 'BF.ADD',
      ...WRITES,
      args: KEY_AND_ITEM,
      summary: 'Adds an item, creating the filter if necessary.',
    },
    [3, 3],
    (call, host) => insert(call, host, 2, null, false),
  ),
  bloomCommand(
    {
      name: 'BF.MADD',
      ...WRITES,
      args: KEY_AND_ITEMS,
      summary: 'Adds several items, creating the filter if necessary.',
    },
    [3, Infinity],
    (call, host) => insert(call, host, 2, null, true),
  ),

  bloomCommand(
    {
      name: 'BF.INSERT',
      ...WRITES,
      args: [
        keyArg(),
        integer('capacity', { token: 'CAPACITY', optional: true }),
        double('error-rate', { token: 'ERROR', optional: true }),
        SCALING,
        double('ratio', { token: 'TIGHTENING', optional: true }),
        text('seed', { token: 'SEED', optional: true }),
        integer('scaled-capacity', { token: 'VALIDATESCALETO', optional: true }),
        optional(word('NOCREATE')),
        many(text('item', { token: 'ITEMS', optional: true })),
      ],
      summary: 'Like BF.MADD, with options for creating the filter.',
    },
    [2, Infinity],
    (call, host) => {
      const options = readInsertOptions(call, host.settings);
      if (options.scaleTo !== null && !call.mustObey) checkScale(host, options, options.scaleTo);
      if (!options.mayCreate && writeValue(call, 1, BLOOM_TYPE) === null) throw NOT_FOUND;
      insert(call, host, options.itemsAt, options, true);
    },
  ),

  bloomCommand(
    {
      name: 'BF.RESERVE',
      ...WRITES,
      args: [...RESERVE_ARGS, SCALING],
      redisArgs: [...RESERVE_ARGS, optional(EXPANSION), optional(NONSCALING)],
      summary: 'Creates an empty filter with a given false-positive rate and capacity.',
    },
    [4, 7],
    (call, host) => {
      const options = DIALECTS[host.emulate].readReserveOptions(call, host.settings);
      if (writeValue(call, 1, BLOOM_TYPE) !== null) throw ITEM_EXISTS;
      propagateCreation(call, create(call, host, options), 0, 0);
      call.changed(1, EventClass.generic, 'bloom.reserve');
      call.reply.ok();
    },
  ),

  bloomCommand(
    {
      name: 'BF.LOAD',
      ...LOADS,
      args: [keyArg(), text('data')],
      summary: 'Creates a filter from the serialized form that AOF rewrites use.',
    },
    [3, 3],
    (call, host) => {
      if (writeValue(call, 1, BLOOM_TYPE) !== null) throw BUSY_KEY;
      const filter = decodeFilter(call.keyspace, call.bytes(2));
      if (filter.reportedSize > limitOf(call, host)) {
        filter.free();
        throw OVER_MEMORY_LIMIT;
      }
      addValue(call, 1, BLOOM_TYPE, filter);
      call.changed(1, EventClass.generic, 'bloom.reserve');
      call.reply.ok();
    },
  ),

  bloomCommand(
    {
      name: 'BF.EXISTS',
      ...READS,
      args: KEY_AND_ITEM,
      summary: 'Checks whether an item is probably present.',
    },
    [3, 3],
    (call, host) => {
      replyExists(call, host, DIALECTS[host.emulate].filterToAsk(call), 2);
    },
  ),

  bloomCommand(
    {
      name: 'BF.MEXISTS',
      ...READS,
      args: KEY_AND_ITEMS,
      summary: 'Checks which of the given items are probably present.',
    },
    [3, Infinity],
    (call, host) => {
      const filter = DIALECTS[host.emulate].filterToAsk(call);
      call.reply.array(call.argc - 2);
      for (let i = 2; i < call.argc; i++) replyExists(call, host, filter, i);
    },
  ),

  bloomCommand(
    {
      name: 'BF.CARD',
      ...READS,
      args: [keyArg()],
      summary: 'Counts the items that were added to a filter.',
    },
    [2, 2],
    (call) => {
      call.reply.integer(readValue(call, 1, BLOOM_TYPE)?.items ?? 0);
    },
  ),

  bloomCommand(
    {
      name: 'BF.INFO',
      ...READS,
      args: infoArgs(INFO_WORDS),
      redisArgs: infoArgs(REDIS_INFO_WORDS),
      summary: "Returns one or all of a filter's properties.",
    },
    [2, 3],
    (call, host) => {
      const filter = readValue(call, 1, BLOOM_TYPE);
      if (filter === null) throw NOT_FOUND;
      DIALECTS[host.emulate].replyInfo(call, filter, host.settings['bloom-memory-usage-limit']);
    },
  ),

  {
    only: 'redis' as const,
    ...bloomCommand(
      {
        name: 'BF.DEBUG',
        ...READS,
        args: [keyArg()],
        summary: 'Reports the size, capacity and error rate of each sub-filter.',
      },
      [2, 2],
      (call) => {
        const filter = readValue(call, 1, BLOOM_TYPE);
        if (filter === null) throw NOT_FOUND;
        call.reply.array(1 + filter.filterCount);
        call.reply.text(`size:${filter.items}`);
        for (let i = 0; i < filter.filterCount; i++) {
          const sizes = `capacity:${filter.capacityOf(i)} size:${filter.itemsOf(i)}`;
          call.reply.text(
            `bytes:${filter.bitmapOf(i).length} ${sizes} ratio:${errorRateOf(filter, i)}`,
          );
        }
      },
    ),
  },
];

function itemAt(call: Call, i: number): ItemHash {
  return call.keyspace.singleton(ItemHash).of(call.buffer, call.start(i), call.end(i));
}

function replyExists(call: Call, { emulate }: Host, filter: BloomFilter | null, i: number): void {
  DIALECTS[emulate].replyFlag(call.reply, filter?.mayContain(itemAt(call, i)) === true);
}

function limitOf(call: Call, { settings }: Host): number {
  return call.mustObey ? Infinity : settings['bloom-memory-usage-limit'];
}

function checkScale({ settings }: Host, options: CreationOptions, scaleTo: bigint): void {
  if (options.expansion === 0) throw SCALE_NONSCALING;
  const limit = settings['bloom-memory-usage-limit'];
  const { obstacle } = scaledCapacity(options, options.capacity, limit, scaleTo);
  if (obstacle === 'memory') throw SCALE_OVER_MEMORY_LIMIT;
  if (obstacle === 'errorRate') throw SCALE_RATE_DEGRADES;
}

/** Sets the key in argument 1 to an empty filter. */
function create(call: Call, host: Host, options: CreationOptions): BloomFilter {
  const { capacity, errorRate } = options;
  const bitBytes = bitBytesFor(capacity, errorRate);
  if (bitBytes > MAX_BIT_BYTES || objectSize(1) + filterSize(bitBytes) > limitOf(call, host)) {
    throw OVER_MEMORY_LIMIT;
  }
  const isRandom = host.settings['bloom-use-random-seed'];
  const seed = options.seed ?? (isRandom ? host.secretBytes(SEED_BYTES) : FIXED_SEED);
  const properties = { ...options, hasRandomSeed: !FIXED_SEED.equals(seed) };
  const filter = filled(new BloomFilter(call.keyspace).begin(properties), (empty) =>
    empty.addFilter(capacity, errorRate, seed),
  );
  addValue(call, 1, BLOOM_TYPE, filter);
  return filter;
}

/**
 * Adds the arguments from `itemsAt` on, up to the first that does not fit.
 *
 * @param options - For a key that must be created; null for the settings' defaults.
 */
function insert(
  call: Call,
  host: Host,
  itemsAt: number,
  options: CreationOptions | null,
  repliesArray: boolean,
): void {
  const { reply } = call;
  const { replyFlag } = DIALECTS[host.emulate];
  const existing = writeValue(call, 1, BLOOM_TYPE);
  const filter = existing ?? create(call, host, options ?? defaultOptions(host.settings));
  const array = repliesArray ? reply.defer() : null;
  let added = 0;
  let refused: Refusal | null = null;
  let end = itemsAt;
  for (; end < call.argc; end++) {
    const item = itemAt(call, end);
    const isNew = !filter.mayContain(item);
    if (isNew && filter.isFull) refused = scaleOut(call, filter, limitOf(call, host));
    if (refused !== null) break;
    if (isNew) {
      filter.add(item);
      added++;
    }
    replyFlag(reply, isNew);
  }
  if (refused !== null) reply.error(refused);
  if (array !== null) reply.resolveArray(array, end - itemsAt + (refused === null ? 0 : 1));
  if (existing === null) propagateCreation(call, filter, itemsAt, end);
  else if (refused !== null && added > 0) {
    call.effects.propagateAs(call.wordsAfter(['BF.MADD', call.bytes(1)], itemsAt, end));
  }
  if (added > 0) call.changed(1, EventClass.generic, 'bloom.add');
  if (existing === null) call.changed(1, EventClass.generic, 'bloom.reserve');
}

/** Appends the next filter to the value of the key in argument 1. Returns why it cannot; null if it did. */
function scaleOut(call: Call, filter: BloomFilter, limitBytes: number): Refusal | null {
  const { filterCount } = filter;
  if (filter.expansion === 0) return FILTER_FULL;
  if (filterCount === MAX_FILTERS) return TOO_MANY_FILTERS;
  const errorRate = errorRateOf(filter, filterCount);
  if (errorRate === 0) return RATE_DEGRADES;
  const capacity = nextCapacity(filter, filter.capacityOf(filterCount - 1));
  if (capacity === null || filter.capacity + capacity > MAX_CAPACITY) return OVER_MEMORY_LIMIT;
  const bitBytes = bitBytesFor(capacity, errorRate);
  if (bitBytes > MAX_BIT_BYTES || filter.reportedSize + filterSize(bitBytes) > limitBytes) {
    return OVER_MEMORY_LIMIT;
  }
  filter.addFilter(capacity, errorRate, filter.seed);
  const entry = call.db.entryOf(call.buffer, call.start(1), call.end(1));
  call.keyspace.entries.setValue(entry, filter.head);
  return null;
}

/** Propagates a new filter with the items in the arguments from `itemsAt` up to `end`. */
function propagateCreation(call: Call, filter: BloomFilter, itemsAt: number, end: number): void {
  if (!call.effects.propagates) return;
  const { errorRate, expansion, seed, tightening } = filter;
  const head = [
    'BF.INSERT',
    call.bytes(1),
    'CAPACITY',
    String(filter.firstCapacity),
    'ERROR',
    String(errorRate),
    'TIGHTENING',
    String(tightening),
    'SEED',
    seed,
    ...(expansion === 0 ? ['NONSCALING'] : ['EXPANSION', String(expansion)]),
    ...(end > itemsAt ? ['ITEMS'] : []),
  ];
  call.effects.propagateAs(call.wordsAfter(head, itemsAt, end));
}
