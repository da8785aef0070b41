/**
 * CF.*, and SCANDUMP and LOADCHUNK of both kinds of filters.
 *
 * A replica may have other settings, and obeys without their limits. So a new filter is propagated with all its options,
 * and an item only if it was added.
 */
import { type Call, readKey, readValue, refusal, writeValue, wrongArity } from '../module.js';
import {
  CUCKOO_LIMITS,
  CUCKOO_TYPE,
  type CuckooFilter,
  type CuckooOptions,
  firstTableBytes,
} from './cuckoo.js';
import {
  changed,
  commandsOf,
  type Host,
  Keys,
  maxBytes,
  replyEach,
  replyInfo,
  type SketchCommand,
  wholeAt,
} from './family.js';
import { hashOf } from './numbers.js';

const NOT_FOUND = refusal('ERR', 'not found');
const FULL = refusal('Filter', 'is full');
const BAD_CAPACITY = refusal('Bad', 'capacity');
const SMALL_CAPACITY = refusal('Capacity', 'must be at least (BucketSize * 2)');
const UNKNOWN_ARGUMENT = refusal('Unknown', 'argument received');
const BAD_ITERATOR = refusal('ERR', 'invalid iterator');

const Added = { no: 0, yes: 1, full: -1 } as const;

const KEYS = new Keys(CUCKOO_TYPE, NOT_FOUND, refusal('ERR', 'item exists'));
const command = commandsOf('cuckoo');

export const CUCKOO_COMMANDS = [
  command('CF.RESERVE', -3, 'writes', (call, host) => {
    const options = { ...defaultOptions(host), capacity: wholeAt(call, 2, BAD_CAPACITY, 1) };
    const names = ['bucketSize', 'maxIterations', 'expansion'] as const;
    for (let i = 3; i < call.argc; i += 2) {
      const name = names.find((one) => call.is(i, one.toLowerCase()));
      if (name === undefined) throw UNKNOWN_ARGUMENT;
      const [min, max] = [name === 'expansion' ? 0 : 1, CUCKOO_LIMITS[name]];
      const invalid = refusal(
        'ERR',
        `${name.toUpperCase()} must be an integer from ${min} to ${max}`,
      );
      options[name] = wholeAt(call, i + 1, invalid, min, max);
    }
    create(call, host, options);
    call.reply.ok();
  }),

  command('CF.ADD', 3, 'writes', (call, host) => addOne(call, host, false)),
  command('CF.ADDNX', 3, 'writes', (call, host) => addOne(call, host, true)),
  command('CF.INSERT', -4, 'writes', (call, host) => insert(call, host, false)),
  command('CF.INSERTNX', -4, 'writes', (call, host) => insert(call, host, true)),

  command('CF.DEL', 3, 'removes', (call) => {
    const isDeleted = KEYS.write(call).delete(hashOf(call.bytes(2)));
    if (isDeleted) changed(call, 'cf.del');
    call.reply.boolean(isDeleted);
  }),

  command('CF.EXISTS', 3, 'reads', (call) => existence(call)(2)),
  command('CF.MEXISTS', -3, 'reads', (call) => replyEach(call, existence(call))),

  command('CF.COUNT', 3, 'reads', (call) => {
    call.reply.integer(readValue(call, 1, CUCKOO_TYPE)?.count(hashOf(call.bytes(2))) ?? 0);
  }),

  command('CF.INFO', 2, 'reads', (call) => {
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
  }),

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
  const words = Object.entries(others).flatMap(([name, value]) => [name.toUpperCase(), `${value}`]);
  call.effects.propagateAs(['CF.RESERVE', call.bytes(1), `${capacity}`, ...words]);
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
  let [at, mayCreate] = [2, true];
  for (; at < call.argc && !call.is(at, 'items'); at++) {
    if (call.is(at, 'capacity')) options.capacity = wholeAt(call, ++at, BAD_CAPACITY, 1);
    else if (call.is(at, 'nocreate')) mayCreate = false;
    else throw UNKNOWN_ARGUMENT;
  }
  if (at + 1 >= call.argc) throw wrongArity(call.word(0));
  const found = mayCreate ? writeValue(call, 1, CUCKOO_TYPE) : KEYS.write(call);
  const filter = found ?? create(call, host, options);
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

/** @param items - The indexes of their arguments. */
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

/** Returns the function that replies whether an argument is in the filter. As in Redis, another type has no items. */
function existence(call: Call): (i: number) => void {
  const filter = readKey(call, call.bytes(1), CUCKOO_TYPE);
  return (i) => call.reply.boolean(filter?.has(hashOf(call.bytes(i))) === true);
}

/** A filter is one chunk, its DUMP payload. In several, it would deny its items while it is half loaded. */
function chunkCommands(prefix: 'BF' | 'CF', category: string, type: string): SketchCommand[] {
  const command = commandsOf(category);
  return [
    command(`${prefix}.SCANDUMP`, 3, 'reads', (call, host) => {
      const { reply } = call;
      // As in Redis, an empty cuckoo filter has no chunk.
      const isEmpty = prefix === 'CF' && KEYS.read(call).get('items') === 0;
      const isOver = wholeAt(call, 2, BAD_ITERATOR, 0, 1) === 1 || isEmpty;
      const chunk = isOver ? new Uint8Array(0) : host.dump(call, 1, type);
      if (chunk === null) throw NOT_FOUND;
      reply.array(2);
      reply.integer(isOver ? 0 : 1);
      if (isOver && prefix === 'CF') reply.nil();
      else reply.bulk(chunk);
    }),
    command(`${prefix}.LOADCHUNK`, 4, 'writes', (call, host) => {
      wholeAt(call, 2, BAD_ITERATOR, 1, 1);
      host.restore(call, 1, type, call.bytes(3));
      if (prefix === 'CF') call.effects.usedNewerSyntax('verbatim');
      changed(call, `${prefix.toLowerCase()}.loadchunk`);
      call.reply.ok();
    }),
  ];
}
