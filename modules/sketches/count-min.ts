/**
 * A count-min sketch, and CMS.*. Its one block has `depth` rows of `width` counters of 32 bits. An item adds to one
 * counter of each row, and the least of these is its estimate.
 *
 * Source: Cormode, Muthukrishnan, "An Improved Data Stream Summary: The Count-Min Sketch and its Applications" (2005).
 */
import {
  BlockValue,
  blockType,
  type Call,
  type Keyspace,
  type Refusal,
  refusal,
  wrongArity,
} from '../module.js';
import { changed, commandsOf, type Host, Keys, replyEach, replyInfo, wholeAt } from './family.js';
import { cellOf, hashOf, type ItemHash, isWhole, MAX_DEPTH } from './numbers.js';

const Field = { width: 0, depth: 1, count: 2 } as const;
const MAX_COUNTER = 0xffff_ffff;

class CountMinSketch extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 3);
  }

  get info(): Record<keyof typeof Field, number> {
    return {
      width: this.number(Field.width),
      depth: this.number(Field.depth),
      count: this.number(Field.count),
    };
  }

  estimate(item: ItemHash): number {
    const [counters, { depth, width }] = [this.read(0, Uint32Array), this.info];
    let least = MAX_COUNTER;
    for (let row = 0; row < depth; row++)
      least = Math.min(least, counters[cellOf(item, row, width)] as number);
    return least;
  }

  /** Returns false if a counter has wrapped around. Adding the negative amount undoes that too. */
  add(item: ItemHash, amount: number): boolean {
    const [counters, { depth, width }] = [this.write(0, Uint32Array), this.info];
    let fits = true;
    for (let row = 0; row < depth; row++) {
      const cell = cellOf(item, row, width);
      const sum = (counters[cell] as number) + amount;
      counters[cell] = sum;
      fits &&= sum <= MAX_COUNTER;
    }
    return fits;
  }

  isValid(): boolean {
    const { count, depth, width } = this.info;
    const hasTable = this.blockCount === 1 && this.lengthOf(0) === 4 * width * depth;
    return hasTable && isWhole(width, 1) && isWhole(depth, 1, MAX_DEPTH) && isWhole(count, 0);
  }
}

export const COUNT_MIN_TYPE = blockType('count-min', 1, CountMinSketch);

const failure = (text: string) => refusal('CMS:', text);
const BAD_NUMBER = failure('Cannot parse number');

const KEYS = new Keys(COUNT_MIN_TYPE, failure('key does not exist'), failure('key already exists'));
const command = commandsOf('cms');

export const COUNT_MIN_COMMANDS = [
  command('CMS.INITBYDIM', 4, 'writes', (call, host) => {
    const width = wholeAt(call, 2, failure('invalid width'), 1);
    create(call, host, width, wholeAt(call, 3, failure('invalid depth'), 1));
  }),

  command('CMS.INITBYPROB', 4, 'writes', (call, host) => {
    const error = shareAt(call, 2, failure('invalid overestimation value'));
    // By Markov's inequality, a row of this width exceeds the error with a chance of at most a half.
    let depth = 0;
    for (let chance = shareAt(call, 3, failure('invalid prob value')); chance < 1; chance *= 2)
      depth++;
    create(call, host, Math.ceil(2 / error), depth);
  }),

  command('CMS.INCRBY', -4, 'writes', increment),
  command('CMS.MERGE', -4, 'merges', merge),

  command('CMS.QUERY', -3, 'reads', (call) => {
    const sketch = KEYS.read(call);
    replyEach(call, (i) => call.reply.integer(sketch.estimate(hashOf(call.bytes(i)))));
  }),

  command('CMS.INFO', 2, 'reads', (call) => replyInfo(call, KEYS.read(call).info)),
];

function shareAt(call: Call, i: number, otherwise: Refusal): number {
  const share = call.double(i, otherwise);
  if (share <= 0 || share >= 1) throw otherwise;
  return share;
}

function create(call: Call, host: Host, width: number, depth: number): void {
  if (depth > MAX_DEPTH) throw failure(`invalid depth: the most is ${MAX_DEPTH}`);
  KEYS.create(call, host, 4 * width * depth, (sketch) => {
    sketch.setNumber(Field.width, width);
    sketch.setNumber(Field.depth, depth);
    sketch.insert(0, 4 * width * depth);
  });
  changed(call, 'cms.init');
  call.reply.ok();
}

function increment(call: Call): void {
  const { argc, reply } = call;
  if (argc % 2 !== 0) throw wrongArity('cms.incrby');
  const sketch = KEYS.write(call);
  let { count } = sketch.info;
  for (let i = 3; i < argc; i += 2) count += wholeAt(call, i, BAD_NUMBER, 0);
  if (!isWhole(count + MAX_COUNTER, 0)) throw failure('INCRBY overflow');
  const start = reply.defer();
  reply.array(argc / 2 - 1);
  for (let i = 2; i < argc; i += 2) {
    const item = hashOf(call.bytes(i));
    if (!sketch.add(item, call.int(i + 1))) {
      for (; i >= 2; i -= 2) sketch.add(hashOf(call.bytes(i)), -call.int(i + 1));
      reply.rewind(start);
      throw failure('INCRBY overflow');
    }
    reply.integer(sketch.estimate(item));
  }
  sketch.setNumber(Field.count, count);
  changed(call, 'cms.incrby');
}

/** The sums are made apart: the destination may be a source too, and must not change if one of them overflows. */
function merge(call: Call): void {
  const target = KEYS.write(call);
  const { depth, width } = target.info;
  const sources = wholeAt(call, 2, failure('Number of keys must be positive'), 1);
  const hasWeights = call.argc === 4 + 2 * sources && call.is(3 + sources, 'weights');
  if (!hasWeights && call.argc !== 3 + sources) throw failure('wrong number of keys/weights');
  const sums = new Float64Array(width * depth);
  let [count, magnitude] = [0, 0];
  for (let i = 3; i < 3 + sources; i++) {
    const source = KEYS.read(call, i);
    const [counters, { info }] = [source.read(0, Uint32Array), source];
    if (info.width !== width || info.depth !== depth) throw failure('width/depth is not equal');
    const weight = hasWeights ? call.int(i + sources + 1, failure('invalid weight value')) : 1;
    for (let cell = 0; cell < sums.length; cell++) {
      sums[cell] = (sums[cell] as number) + weight * (counters[cell] as number);
    }
    count += weight * info.count;
    magnitude += Math.abs(weight * info.count);
  }
  const isExact = isWhole(magnitude, 0) && count >= 0;
  if (!isExact || sums.some((sum) => sum < 0 || sum > MAX_COUNTER)) throw failure('MERGE overflow');
  target.write(0, Uint32Array).set(sums);
  target.setNumber(Field.count, count);
  changed(call, 'cms.merge');
  call.reply.ok();
}
