/**
 * Delta encoding of samples, used in memory and in saved series. Each sample is encoded relative to the previous one:
 *
 *   varint  bit 0: whether a step follows; bits 1-2: the form; bit 3: the sign of the value's delta; above: its magnitude
 *   varint  the step from the previous timestamp, omitted if it equals the previous step
 *   double  the value, little-endian, only in form 3
 *
 * In forms 0 to 2, the value is an integer number of ones, hundredths or millionths. Form 3 with a nonzero delta means
 * NaN. Integers at regular intervals take one byte per sample if they change by less than 8, and two below 1,024.
 *
 * Source for the steps: Pelkonen et al., "Gorilla: A Fast, Scalable, In-Memory Time Series Database" (2015).
 */

export const MAX_SAMPLE_BYTES = 17;

const SCALES = [1, 100, 1_000_000];
const RAW = 3;
const HAS_STEP = 1;
const IS_NEGATIVE = 8;
/** Below this limit, a delta and its four flag bits fit in a safe integer. */
const MAX_UNITS = 2 ** 47;

const DOUBLE = new Float64Array(1);
const DOUBLE_BYTES = new Uint8Array(DOUBLE.buffer);

export interface Sample {
  readonly time: number;
  readonly value: number;
}

/** Decoded samples in timestamp order. */
export interface Run {
  readonly times: number[];
  readonly values: number[];
}

/** Scales a value to an integer. Returns 0 for NaN, -0 and values that are too large. */
function unitsOf(value: number, scale: number): number {
  const units = Math.round(value * scale) + 0;
  return Math.abs(units) < MAX_UNITS ? units : 0;
}

/** The first form that holds a value exactly. */
function formOf(value: number): number {
  const form = SCALES.findIndex((scale) => Object.is(unitsOf(value, scale) / scale, value));
  return form < 0 ? RAW : form;
}

/** Encodes or decodes consecutive samples. `time`, `step` and `value` describe the most recent one. */
export class SampleCoder {
  time = 0;
  step = 0;
  value = 0;
  at: number;
  private readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  write(time: number, value: number, isCompressed: boolean): void {
    const step = time - this.time;
    const form = isCompressed ? formOf(value) : RAW;
    const hasStep = step !== this.step || !isCompressed;
    const scale = SCALES[form];
    const difference =
      scale === undefined
        ? Number(Number.isNaN(value))
        : unitsOf(value, scale) - unitsOf(this.value, scale);
    const flags = (difference < 0 ? IS_NEGATIVE : 0) | (form << 1) | (hasStep ? HAS_STEP : 0);
    this.writeVarint(16 * Math.abs(difference) + flags);
    if (hasStep) this.writeVarint(step);
    if (form === RAW && difference === 0) {
      DOUBLE[0] = value;
      for (let i = 0; i < 8; i++) this.bytes[this.at++] = DOUBLE_BYTES[i] as number;
    }
    this.time = time;
    this.step = step;
    this.value = value;
  }

  /** Decodes the next sample. If the input is truncated, `at` ends up beyond its length. */
  read(): void {
    const head = this.readVarint();
    const difference = Math.floor(head / 16);
    const scale = SCALES[(head >> 1) & 3];
    if (head & HAS_STEP) this.step = this.readVarint();
    this.time += this.step;
    if (scale !== undefined) {
      const delta = head & IS_NEGATIVE ? -difference : difference;
      this.value = (unitsOf(this.value, scale) + delta) / scale;
    } else if (difference !== 0) this.value = NaN;
    else {
      for (let i = 0; i < 8; i++) DOUBLE_BYTES[i] = this.bytes[this.at++] ?? 0;
      this.value = DOUBLE[0] as number;
    }
  }

  /** Reads all samples up to the offset `end`. */
  readRun(end: number): Run {
    const run: Run = { times: [], values: [] };
    while (this.at < end) {
      this.read();
      run.times.push(this.time);
      run.values.push(this.value);
    }
    return run;
  }

  private writeVarint(value: number): void {
    let rest = value;
    for (; rest > 127; rest = Math.floor(rest / 128)) this.bytes[this.at++] = (rest & 127) | 128;
    this.bytes[this.at++] = rest;
  }

  private readVarint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }
}

/** Binary search: the first index whose timestamp is at least `time`, or `count` if there is none. */
export function lowerBound(count: number, timeAt: (index: number) => number, time: number): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (timeAt(middle) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The index of the first sample at or after a time. */
export function indexIn({ times }: Run, time: number): number {
  return lowerBound(times.length, (i) => times[i] as number, time);
}
