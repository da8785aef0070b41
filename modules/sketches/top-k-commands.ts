/** The TOPK.* commands. */
import { type Call, refusal, wrongArity } from '../module.js';
import { changed, commandsOf, readInteger, replyEach, replyInfo, SketchKeys } from './family.js';
import { MAX_DEPTH } from './numbers.js';
import { MAX_K, TOP_K_TYPE, type TopKShape, topKBytes } from './top-k.js';

/** Limits the cost of an increment, which can draw one random number per unit. */
const MAX_INCREMENT = 100_000;

const failure = (text: string) => refusal('TopK:', text);
const BAD_INCREMENT = failure(`increment must be an integer from 0 to ${MAX_INCREMENT}`);
const BAD_DEPTH = failure(`invalid depth: it must be from 1 to ${MAX_DEPTH}`);
const BAD_DECAY = failure('invalid decay value: it must be above 0, and at most 1');

const KEYS = new SketchKeys(
  TOP_K_TYPE,
  failure('key does not exist'),
  failure('key already exists'),
);
const command = commandsOf('topk');

export const TOP_K_COMMANDS = [
  command('TOPK.RESERVE', -3, 'writes', 'fast', (call, host) => {
    const shape = readShape(call);
    KEYS.create(call, host, topKBytes(shape), (sketch) => sketch.begin(shape));
    changed(call, 'topk.reserve');
    call.reply.ok();
  }),

  command('TOPK.ADD', -3, 'writes', 'slow', (call) => add(call, false)),

  command('TOPK.INCRBY', -4, 'writes', 'slow', (call) => {
    if (call.argc % 2 !== 0) throw wrongArity('topk.incrby');
    for (let i = 3; i < call.argc; i += 2) readInteger(call, i, BAD_INCREMENT, 0, MAX_INCREMENT);
    add(call, true);
  }),

  command('TOPK.QUERY', -3, 'reads', 'slow', (call) => {
    const sketch = KEYS.read(call);
    replyEach(call, (i) => call.reply.boolean(sketch.has(call.bytes(i))));
  }),

  command('TOPK.COUNT', -3, 'reads', 'slow', (call) => {
    const sketch = KEYS.read(call);
    replyEach(call, (i) => call.reply.integer(sketch.count(call.bytes(i))));
  }),

  command('TOPK.LIST', -2, 'reads', 'slow', (call) => {
    const hasCounts = call.argc === 3 && call.is(2, 'withcount');
    if (call.argc > 2 && !hasCounts) throw failure('WITHCOUNT keyword expected');
    const sketch = KEYS.read(call);
    call.reply.array(sketch.listLength * (hasCounts ? 2 : 1));
    for (const [item, count] of sketch.list()) {
      call.reply.bulk(item);
      if (hasCounts) call.reply.integer(count);
    }
  }),

  command('TOPK.INFO', 2, 'reads', 'fast', (call) => {
    const { decay, ...integers } = KEYS.read(call).shape;
    replyInfo(call, integers, 1);
    call.reply.simple('decay');
    call.reply.double(decay);
  }),
];

function readShape(call: Call): TopKShape {
  if (call.argc !== 3 && call.argc !== 6) throw wrongArity('topk.reserve');
  const k = readInteger(call, 2, failure(`invalid k: it must be from 1 to ${MAX_K}`), 1, MAX_K);
  if (call.argc === 3) return { k, width: 8, depth: 7, decay: 0.9 };
  const width = readInteger(call, 3, failure('invalid width'), 1);
  const depth = readInteger(call, 4, BAD_DEPTH, 1, MAX_DEPTH);
  const decay = call.double(5, BAD_DECAY);
  if (decay <= 0 || decay > 1) throw BAD_DECAY;
  return { k, width, depth, decay };
}

function add(call: Call, hasIncrements: boolean): void {
  const sketch = KEYS.write(call);
  const addItem = (i: number) => {
    const expelled = sketch.add(call.bytes(i), hasIncrements ? call.int(i + 1) : 1);
    if (expelled === null) call.reply.nil();
    else call.reply.bulk(expelled);
  };
  replyEach(call, addItem, hasIncrements ? 2 : 1);
  changed(call, hasIncrements ? 'topk.incrby' : 'topk.add');
}
