/**
 * The CF.* commands, plus BF.SCANDUMP and BF.LOADCHUNK.
 *
 * A replica may have different settings, and does not apply their limits to its primary's commands. A new filter is
 * therefore propagated with all its options, and an item is propagated only if it was added.
 */
import {
  type Call,
  integer,
  keyArg,
  many,
  optional,
  readKey,
  readValue,
  refusal,
  text,
  word,
  writeValue,
  wrongArity,
} from '../built-in.js';
import {
  CUCKOO_LIMITS,
  CUCKOO_TYPE,
  type CuckooFilter,
  type CuckooOptions,
  firstTableBytes,
} from './cuckoo.js';
import {
  changed,
  type Host,
  KEY_AND_ITEMS,
  maxBytes,
  readInteger,
  reads,
  replyEach,
  replyInfo,
  type SketchCommand,
  SketchKeys,
  sketchCommand,
  writes,
} from './family.js';
import { hashOf } from './numbers.js';

const NOT_FOUND = refusal('ERR', 'not found');
const FULL = refusal('Filter', 'is full');
const BAD_CAPACITY = refusal('Bad', 'capacity');
const SMALL_CAPACITY = refusal('Capacity', 'must be at least (BucketSize * 2)');
const UNKNOWN_ARGUMENT = refusal('Unknown', 'argument received');
const BAD_ITERATOR = refusal('ERR', 'invalid iterator');

const Added = { no: 0, yes: 1, full: -1 } as const;

const KEYS = new SketchKeys(CUCKOO_TYPE, NOT_FOUND, refusal('ERR', 'item exists'));

const KEY_AND_ITEM = [keyArg(), text('item')];
const INSERT_ARGS = [
  keyArg(),
  integer('capacity', { token: 'CAPACITY', optional: true }),
  optional(word('NOCREATE')),
  many(text('item', { token: 'ITEMS' })),
];

export const CUCKOO_COMMANDS = [
  sketchCommand(
    {
      name: 'CF.RESERVE',
      arity: -3,
      ...writes('cuckoo', 'fast'),
      args: [
        keyArg(),
        integer('capacity'),
        integer('size', { token: 'BUCKETSIZE', optional: true }),
        integer('iterations', { token: 'MAXITERATIONS', optional: true }),
        integer('factor', { token: 'EXPANSION', optional: true }),
      ],
      summary: 'Creates an empty cuckoo filter with a given capacity.',
    },
    (call, host) => {
      const options = { ...defaultOptions(host), capacity: readInteger(call, 2, BAD_CAPACITY, 1) };
      const names = ['bucketSize', 'maxIterations', 'expansion'] as const;
      for (let i = 3; i < call.argc; i += 2) {
        const name = names.find((option) => call.is(i, option.toLowerCase()));
        if (name === undefined) throw UNKNOWN_ARGUMENT;
        const min = name === 'expansion' ? 0 : 1;
        const max = CUCKOO_LIMITS[name];
        const invalid = refusal(
          'ERR',
          `${name.toUpperCase()} must be an integer from ${min} to ${max}`,
        );
        options[name] = readInteger(call, i + 1, invalid, min, max);
      }
      create(call, host, options);
      call.reply.ok();
    },
  ),

  sketchCommand(
    {
      name: 'CF.ADD',
      arity: 3,
      ...writes('cuckoo'),
      args: KEY_AND_ITEM,
      summary: 'Adds an item, creating the cuckoo filter if necessary.',
    },
    (call, host) => addOne(call, host, false),
  ),
  sketchCommand(
    {
      name: 'CF.ADDNX',
      arity: 3,
      ...writes('cuckoo'),
      args: KEY_AND_ITEM,
      summary: 'Like CF.ADD, but skips an item that is probably present.',
    },
    (call, host) => addOne(call, host, true),
  ),
  sketchCommand(
    {
      name: 'CF.INSERT',
      arity: -4,
      ...writes('cuckoo'),
      args: INSERT_ARGS,
      summary: 'Adds several items, with options for creating the cuckoo filter.',
    },
    (call, host) => insert(call, host, false),
  ),
  sketchCommand(
    {
      name: 'CF.INSERTNX',
      arity: -4,
      ...writes('cuckoo'),
      args: INSERT_ARGS,
      summary: 'Like CF.INSERT, but skips items that are probably present.',
    },
    (call, host) => insert(call, host, true),
  ),

  sketchCommand(
    {
      name: 'CF.DEL',
      arity: 3,
      ...writes('cuckoo'),
      flags: ['write'],
      args: KEY_AND_ITEM,
      summary: 'Removes one occurrence of an item from a cuckoo filter.',
    },
    (call) => {
      const isDeleted = KEYS.write(call).delete(hashOf(call.bytes(2)));
      if (isDeleted) changed(call, 'cf.del');
      call.reply.boolean(isDeleted);
    },
  ),

  sketchCommand(
    {
      name: 'CF.EXISTS',
      arity: 3,
      ...reads('cuckoo'),
      args: KEY_AND_ITEM,
      summary: 'Checks whether a cuckoo filter probably contains an item.',
    },
    (call) => membershipReplier(call)(2),
  ),
  sketchCommand(
    {
      name: 'CF.MEXISTS',
      arity: -3,
      ...reads('cuckoo'),
      args: KEY_AND_ITEMS,
      summary: 'Like CF.EXISTS, for several items.',
    },
    (call) => replyEach(call, membershipReplier(call)),
  ),

  sketchCommand(
    {
      name: 'CF.COUNT',
      arity: 3,
      ...reads('cuckoo'),
      args: KEY_AND_ITEM,
      summary: 'Estimates how many times a cuckoo filter contains an item.',
    },
    (call) => {
      call.reply.integer(readValue(call, 1, CUCKOO_TYPE)?.count(hashOf(call.bytes(2))) ?? 0);
    },
  ),

  sketchCommand(
    {
      name: 'CF.INFO',
      arity: 2,
      ...reads('cuckoo', 'fast'),
      args: [keyArg()],
      summary: 'Returns the properties of a cuckoo filter.',
    },
    (call) => {
      const filter = KEYS.read(call);
      replyInfo(call, {
        Size: filter.tableBytes,
        'Number of buckets': filter.lengthOf(0) / filter.get('bucketSize'),
        'Number of filters': filter.blockCount,
        'Number of items inserted': filter.get('items'),
        'Number of items deleted': filter.get('deletions'),
        'Bucket size': filter.get('bucketSize'),
        'Expansion rate': filter.get('expansion'),
        'Max iterations': filter.get('maxIterations'),
      });
    },
  ),

  ...chunkCommands('CF', 'cuckoo', CUCKOO_TYPE.name),
  ...chunkCommands('BF', 'bloom', 'bloomfltr'),
];

function defaultOptions({ settings }: Host): CuckooOptions {
  return {
    capacity: settings['cf-initial-size'],
    bucketSize: settings['cf-bucket-size'],
    maxIterations: settings['cf-max-iterations'],
    expansion: settings['cf-expansion-factor'],
  };
}

function create(call: Call, host: Host, options: CuckooOptions): CuckooFilter {
  const { capacity, ...others } = options;
  if (capacity < 2 * options.bucketSize) throw SMALL_CAPACITY;
  const filter = KEYS.create(call, host, firstTableBytes(options), (empty) => empty.begin(options));
  const args = Object.entries(others).flatMap(([name, value]) => [name.toUpperCase(), `${value}`]);
  call.effects.propagateAs(['CF.RESERVE', call.bytes(1), `${capacity}`, ...args]);
  changed(call, 'cf.reserve');
  return filter;
}

/** Adds argument `i`, and returns one of `Added`. */
function add(call: Call, host: Host, filter: CuckooFilter, i: number, mustBeNew: boolean): number {
  const item = hashOf(call.bytes(i));
  if (mustBeNew && filter.has(item)) return Added.no;
  const maxTables = call.mustObey ? Infinity : 1 + host.settings['cf-max-expansions'];
  return filter.add(item, maxTables, maxBytes(call, host)) ? Added.yes : Added.full;
}

function addOne(call: Call, host: Host, mustBeNew: boolean): void {
  const filter = writeValue(call, 1, CUCKOO_TYPE) ?? create(call, host, defaultOptions(host));
  const outcome = add(call, host, filter, 2, mustBeNew);
  if (outcome === Added.full) throw FULL;
  if (outcome === Added.yes) reportAdded(call, Uint32Array.of(2));
  call.reply.boolean(outcome === Added.yes);
}

function insert(call: Call, host: Host, mustBeNew: boolean): void {
  const options = defaultOptions(host);
  let at = 2;
  let mayCreate = true;
  for (; at < call.argc && !call.is(at, 'items'); at++) {
    if (call.is(at, 'capacity')) options.capacity = readInteger(call, ++at, BAD_CAPACITY, 1);
    else if (call.is(at, 'nocreate')) mayCreate = false;
    else throw UNKNOWN_ARGUMENT;
  }
  if (at + 1 >= call.argc) throw wrongArity(call.word(0));
  const existing = mayCreate ? writeValue(call, 1, CUCKOO_TYPE) : KEYS.write(call);
  const filter = existing ?? create(call, host, options);
  const added = new Uint32Array(call.argc);
  let count = 0;
  call.reply.array(call.argc - at - 1);
  for (let i = at + 1; i < call.argc; i++) {
    const outcome = add(call, host, filter, i, mustBeNew);
    if (outcome === Added.yes) added[count++] = i;
    if (outcome === Added.yes && !mustBeNew) call.reply.boolean(true);
    else call.reply.integer(outcome);
  }
  if (count > 0) reportAdded(call, added.subarray(0, count));
}

/** Reports the change, and propagates the added items. @param items - Their argument indexes. */
function reportAdded(call: Call, items: Uint32Array): void {
  changed(call, 'cf.add');
  if (!call.effects.propagates) return;
  call.effects.propagateAs({
    length: 3 + items.length,
    *[Symbol.iterator]() {
      yield* ['CF.INSERT', call.bytes(1), 'ITEMS'];
      for (const i of items) yield call.bytes(i);
    },
  });
}

/** Returns a function that replies whether argument `i` is in the filter. As in Redis, other types count as empty. */
function membershipReplier(call: Call): (i: number) => void {
  const filter = readKey(call, call.bytes(1), CUCKOO_TYPE);
  return (i) => call.reply.boolean(filter?.has(hashOf(call.bytes(i))) === true);
}

/** A filter is transferred as a single chunk, its DUMP payload. A partly loaded filter would give false negatives. */
function chunkCommands(prefix: 'BF' | 'CF', category: string, type: string): SketchCommand[] {
  const filter = prefix === 'CF' ? 'cuckoo filter' : 'Bloom filter';
  return [
    sketchCommand(
      {
        name: `${prefix}.SCANDUMP`,
        arity: 3,
        ...reads(category),
        args: [keyArg(), integer('iterator')],
        summary: `Exports a ${filter} for another valkey-ts server.`,
      },
      (call, host) => {
        const { reply } = call;
        // As in Redis, an empty cuckoo filter has no chunk.
        const isEmpty = prefix === 'CF' && KEYS.read(call).get('items') === 0;
        const isDone = readInteger(call, 2, BAD_ITERATOR, 0, 1) === 1 || isEmpty;
        const chunk = isDone ? new Uint8Array(0) : host.dump(call, 1, type);
        if (chunk === null) throw NOT_FOUND;
        reply.array(2);
        reply.integer(isDone ? 0 : 1);
        if (isDone && prefix === 'CF') reply.nil();
        else reply.bulk(chunk);
      },
    ),
    sketchCommand(
      {
        name: `${prefix}.LOADCHUNK`,
        arity: 4,
        ...writes(category),
        args: [keyArg(), integer('iterator'), text('data')],
        summary: `Imports a ${filter} that ${prefix}.SCANDUMP exported.`,
      },
      (call, host) => {
        readInteger(call, 2, BAD_ITERATOR, 1, 1);
        host.restore(call, 1, type, call.bytes(3));
        if (prefix === 'CF') call.effects.usedNewerSyntax('own');
        changed(call, `${prefix.toLowerCase()}.loadchunk`);
        call.reply.ok();
      },
    ),
  ];
}
