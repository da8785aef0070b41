/**
 * A time series in the arena. Its blocks are its labels as JSON, the key of its source, its rules (see rule.ts), and the
 * chunks of its samples in the order of time.
 *
 * A chunk is a header of doubles, and samples as coder.ts writes them. Its last sample is in the header only, as a counter
 * changes that one again and again. Any other change writes the chunk anew.
 *
 * Retention frees whole chunks. Expired samples of the first chunk stay there unseen, so no result depends on where chunks
 * end, in which replicas differ.
 */
import { BlockValue, type Keyspace } from '../module.js';
import {
  indexIn,
  lowerBound,
  MAX_SAMPLE_BYTES,
  type Run,
  type Sample,
  SampleCoder,
} from './coder.js';

/** The options are saved in this order. */
const Option = {
  retention: 0,
  chunkSize: 1,
  encoding: 2,
  policy: 3,
  ignoredTime: 4,
  ignoredValue: 5,
} as const;
const Field = { samples: 6, rules: 7, hasSource: 8, lowBits: 9, highBits: 10 } as const;
const Block = { labels: 0, source: 1, rules: 2 } as const;
/** `end` to `value` are the state of the chunk's coder. */
const Header = {
  count: 0,
  firstTime: 1,
  lastTime: 2,
  lastValue: 3,
  end: 4,
  time: 5,
  step: 6,
  value: 7,
} as const;
const HEADER_BYTES = 64;

/** Bounds the work for one sample in the middle of a chunk, whatever CHUNK_SIZE is. */
export const MAX_CHUNK_SAMPLES = 512;
const SCRATCH = new Uint8Array(HEADER_BYTES + MAX_CHUNK_SAMPLES * MAX_SAMPLE_BYTES);

/** A series stores the indexes of these. */
export const ENCODINGS = ['compressed', 'uncompressed'] as const;
export const POLICIES = ['block', 'first', 'last', 'min', 'max', 'sum'] as const;
export type Policy = (typeof POLICIES)[number];

export type OptionName = keyof typeof Option;
export const OPTION_NAMES = Object.keys(Option) as readonly OptionName[];

/** Names and values, as byte strings. */
export type Labels = ReadonlyMap<string, string>;
export type SeriesOptions = Record<OptionName, number> & { labels: Labels };

export function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

/** A Bloom filter of labels, in which each sets one bit of both words. */
interface Signature {
  low: number;
  high: number;
}

export function signatureOf(labels: Iterable<readonly [name: string, value: string]>): Signature {
  const signature = { low: 0, high: 0 };
  for (const label of labels) {
    let hash = 0;
    for (const text of label) {
      for (let i = Math.max(text.length - 64, 0); i < text.length; i++)
        hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e37_79b1);
    }
    signature.low |= 1 << (hash >>> 27);
    signature.high |= 1 << ((hash >>> 22) & 31);
  }
  return signature;
}

export class Series extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 11);
  }

  begin(options: SeriesOptions): void {
    this.insert(Block.labels, 0);
    this.insert(Block.source, 0);
    this.configure(options);
  }

  configure(options: Partial<SeriesOptions>): void {
    this.dropExpired();
    if (options.labels !== undefined) this.labels = options.labels;
    for (const name of OPTION_NAMES)
      this.setNumber(Option[name], options[name] ?? this.option(name));
    this.dropExpired();
  }

  option(name: OptionName): number {
    return this.number(Option[name]);
  }

  get policy(): Policy {
    return POLICIES[this.number(Option.policy)] as Policy;
  }

  get labels(): Labels {
    return new Map(JSON.parse(textOf(this.read(Block.labels, Uint8Array))));
  }

  private set labels(labels: Labels) {
    const { high, low } = signatureOf(labels);
    this.replace(Block.labels, Buffer.from(JSON.stringify([...labels]), 'latin1'));
    this.setNumber(Field.lowBits, low);
    this.setNumber(Field.highBits, high);
  }

  /** False if it has none of the labels of a signature. A query so passes over most series without reading theirs. */
  mayHaveAny({ high, low }: Signature): boolean {
    return (this.number(Field.lowBits) & low) !== 0 && (this.number(Field.highBits) & high) !== 0;
  }

  /** The key of the series that had a rule for this one, and may still have. */
  get source(): Uint8Array | null {
    return this.number(Field.hasSource) === 0 ? null : this.read(Block.source, Uint8Array);
  }

  set source(key: Uint8Array | null) {
    this.replace(Block.source, key ?? 0);
    this.setNumber(Field.hasSource, Number(key !== null));
  }

  get ruleCount(): number {
    return this.number(Field.rules);
  }

  ruleBlock(rule: number): number {
    return Block.rules + rule;
  }

  addRule(length: number): void {
    this.insert(this.ruleBlock(this.ruleCount), length);
    this.setNumber(Field.rules, this.ruleCount + 1);
  }

  removeRules(first: number, count: number): void {
    this.remove(this.ruleBlock(first), count);
    this.setNumber(Field.rules, this.ruleCount - count);
  }

  /** For COPY. A destination has one source, so a copy is part of no rule. */
  override duplicate(): this {
    const copy = this.freeze();
    copy.removeRules(0, copy.ruleCount);
    copy.setNumber(Field.hasSource, 0);
    return copy;
  }

  freeze(): this {
    return super.duplicate();
  }

  /** Saving takes time for each sample. */
  override get size(): number {
    return super.size + Math.floor(this.number(Field.samples) / 64);
  }

  get chunkCount(): number {
    return this.blockCount - this.chunkBlock(0);
  }

  /** The time and the value are NaN in an empty series. */
  get last(): Sample {
    const chunk = this.chunkCount - 1;
    if (chunk < 0) return { time: NaN, value: NaN };
    return {
      time: this.header(chunk, Header.lastTime),
      value: this.header(chunk, Header.lastValue),
    };
  }

  /** Samples before this time have expired. */
  get horizon(): number {
    const retention = this.number(Option.retention);
    return retention > 0 && this.chunkCount > 0 ? Math.max(this.last.time - retention, 0) : 0;
  }

  get sampleCount(): number {
    return (
      this.number(Field.samples) - (this.hasExpired ? indexIn(this.decode(0), this.horizon) : 0)
    );
  }

  /** The first chunk with a sample at or after a time; else `chunkCount`. */
  chunkAt(time: number): number {
    return lowerBound(this.chunkCount, (chunk) => this.header(chunk, Header.lastTime), time);
  }

  decode(chunk: number): Run {
    const coder = new SampleCoder(this.read(this.chunkBlock(chunk), Uint8Array), HEADER_BYTES);
    const run = coder.readRun(this.header(chunk, Header.end));
    run.times.push(this.header(chunk, Header.lastTime));
    run.values.push(this.header(chunk, Header.lastValue));
    return run;
  }

  /** In the words of TS.INFO. */
  describe(chunk: number): Record<'startTimestamp' | 'endTimestamp' | 'samples' | 'size', number> {
    return {
      startTimestamp: this.header(chunk, Header.firstTime),
      endTimestamp: this.header(chunk, Header.lastTime),
      samples: this.header(chunk, Header.count),
      size: this.lengthOf(this.chunkBlock(chunk)),
    };
  }

  /** Adds a sample, or replaces that of its time. One that has expired already is dropped. */
  put(time: number, value: number): void {
    const last = this.last.time;
    if (time === last) this.write(this.blockCount - 1, Float64Array)[Header.lastValue] = value;
    else if (!(time < last)) this.append(time, value);
    else if (time >= this.horizon) this.splice(this.chunkAt(time), time, time, value);
    this.dropExpiredChunks();
  }

  /** Appends at most `MAX_CHUNK_SAMPLES`, which are later than all others. */
  appendRun(run: Run): void {
    this.insertChunks(this.chunkCount, run, 0, run.times.length);
    this.dropExpiredChunks();
  }

  /** Deletes the samples from one time to another, both included. Returns their number. */
  delete(from: number, to: number): number {
    this.dropExpired();
    const before = this.number(Field.samples);
    this.cut(from, to);
    return before - this.number(Field.samples);
  }

  private get hasExpired(): boolean {
    return this.chunkCount > 0 && this.header(0, Header.firstTime) < this.horizon;
  }

  /** Must precede whatever moves the horizon back, or expired samples would return. */
  private dropExpired(): void {
    if (this.hasExpired) this.cut(0, this.horizon - 1);
  }

  private dropExpiredChunks(): void {
    const { horizon } = this;
    if (horizon > 0 && this.header(0, Header.lastTime) < horizon)
      this.removeChunks(0, this.chunkAt(horizon));
  }

  private cut(from: number, to: number): void {
    const [first, last] = [this.chunkAt(from), Math.min(this.chunkAt(to), this.chunkCount - 1)];
    if (from > to || first > last) return;
    this.splice(last, from, to);
    if (first === last) return;
    this.removeChunks(first + 1, last - first - 1);
    this.splice(first, from, to);
  }

  /** Removes the samples of a chunk from one time to another. With `value`, a sample at `from` takes their place. */
  private splice(chunk: number, from: number, to: number, ...value: [] | [number]): void {
    const run = this.decode(chunk);
    const start = indexIn(run, from);
    const count = indexIn(run, to + 1) - start;
    run.times.splice(start, count, ...value.map(() => from));
    run.values.splice(start, count, ...value);
    this.insertChunks(chunk + 1, run, 0, run.times.length);
    this.removeChunks(chunk, 1);
  }

  private append(time: number, value: number): void {
    const chunk = this.chunkCount - 1;
    if (chunk < 0 || !this.makeRoom(chunk))
      return this.appendRun({ times: [time], values: [value] });
    const block = this.chunkBlock(chunk);
    const header = this.write(block, Float64Array);
    const coder = new SampleCoder(this.write(block, Uint8Array), header[Header.end]);
    coder.time = header[Header.time] as number;
    coder.step = header[Header.step] as number;
    coder.value = header[Header.value] as number;
    coder.write(
      header[Header.lastTime] as number,
      header[Header.lastValue] as number,
      this.isCompressed,
    );
    this.extendHeader(header, 1, coder, { time, value });
  }

  /** Grows a chunk for one more sample. If it is full, it gives up its unused room instead, and returns false. */
  private makeRoom(chunk: number): boolean {
    const [block, end] = [this.chunkBlock(chunk), this.header(chunk, Header.end)];
    const { maxChunkBytes } = this;
    const isFull =
      end + MAX_SAMPLE_BYTES > maxChunkBytes ||
      this.header(chunk, Header.count) === MAX_CHUNK_SAMPLES;
    if (isFull) this.resize(block, end);
    else if (end + MAX_SAMPLE_BYTES > this.lengthOf(block))
      this.resize(block, Math.min(2 * end, maxChunkBytes));
    return !isFull;
  }

  /** Inserts a part of a run. One that is too large is halved, so that both chunks have room for further late samples. */
  private insertChunks(chunk: number, run: Run, start: number, end: number): void {
    if (start === end) return;
    const [{ times, values }, { isCompressed }, last] = [run, this, end - 1];
    const coder = new SampleCoder(SCRATCH, HEADER_BYTES);
    for (let i = start; i < last; i++)
      coder.write(times[i] as number, values[i] as number, isCompressed);
    if (end - start > MAX_CHUNK_SAMPLES || coder.at > this.maxChunkBytes) {
      const middle = (start + end) >>> 1;
      this.insertChunks(chunk, run, middle, end);
      return this.insertChunks(chunk, run, start, middle);
    }
    this.insert(this.chunkBlock(chunk), SCRATCH.subarray(0, coder.at));
    const header = this.write(this.chunkBlock(chunk), Float64Array);
    header[Header.firstTime] = times[start] as number;
    this.extendHeader(header, end - start, coder, {
      time: times[last] as number,
      value: values[last] as number,
    });
  }

  private extendHeader(
    header: Float64Array,
    added: number,
    coder: SampleCoder,
    last: Sample,
  ): void {
    header[Header.count] = (header[Header.count] as number) + added;
    header[Header.lastTime] = last.time;
    header[Header.lastValue] = last.value;
    header[Header.end] = coder.at;
    header[Header.time] = coder.time;
    header[Header.step] = coder.step;
    header[Header.value] = coder.value;
    this.setNumber(Field.samples, this.number(Field.samples) + added);
  }

  private removeChunks(first: number, count: number): void {
    for (let chunk = first; chunk < first + count; chunk++) {
      this.setNumber(Field.samples, this.number(Field.samples) - this.header(chunk, Header.count));
    }
    this.remove(this.chunkBlock(first), count);
  }

  private get isCompressed(): boolean {
    return ENCODINGS[this.number(Option.encoding)] === 'compressed';
  }

  private get maxChunkBytes(): number {
    return HEADER_BYTES + this.number(Option.chunkSize);
  }

  private chunkBlock(chunk: number): number {
    return Block.rules + this.ruleCount + chunk;
  }

  private header(chunk: number, field: number): number {
    return this.numberIn(this.chunkBlock(chunk), field);
  }
}
