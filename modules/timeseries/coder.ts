/**
 * Samples as bytes, each relative to the one before. Saved series have this format too.
 *
 *   varint  bit 0: a step follows; bits 1-2: the form; above: the difference of the values, with its sign in the lowest bit
 *   varint  the step from the time before, unless it is the step before
 *   double  the value, little-endian, in form 3
 *
 * In the forms 0 to 2 the value is a whole number of ones, hundredths or millionths. Form 3 with a difference is NaN. So a
 * regular series of whole numbers that change by less than 8 takes one byte a sample, and by less than 1,024 two.
 *
 * Source for the steps: Pelkonen et al., "Gorilla: A Fast, Scalable, In-Memory Time Series Database" (2015).
 */

export const MAX_SAMPLE_BYTES = 17;

const SCALES = [1, 100, 1_000_000];
const RAW = 3;
/** Below this, a difference and its four bits are a safe integer. */
const MAX_UNITS = 2 ** 47;

const DOUBLE = new Float64Array(1);
const DOUBLE_BYTES = new Uint8Array(DOUBLE.buffer);

export interface Sample {
  readonly time: number;
  readonly value: number;
}

/** Samples in the order of their times. */
export interface Run {
  readonly times: number[];
  readonly values: number[];
}

/** 0 for a value that is too large, for NaN and for -0. */
function unitsOf(value: number, scale: number): number {
  const units = Math.round(value * scale) + 0;
  return Math.abs(units) < MAX_UNITS ? units : 0;
}

/** The first form that holds a value exactly. */
function formOf(value: number): number {
  const form = SCALES.findIndex((scale) => Object.is(unitsOf(value, scale) / scale, value));
  return form < 0 ? RAW : form;
}

/** Writes or reads samples. Its state is the last of them. */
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
    const [step, form] = [time - this.time, isCompressed ? formOf(value) : RAW];
    const hasStep = step !== this.step || !isCompressed;
    const scale = SCALES[form];
    const difference =
      scale === undefined
        ? Number(Number.isNaN(value))
        : unitsOf(value, scale) - unitsOf(this.value, scale);
    this.writeVarint(
      16 * Math.abs(difference) + (difference < 0 ? 8 : 0) + 2 * form + Number(hasStep),
    );
    if (hasStep) this.writeVarint(step);
    if (form === RAW && difference === 0) {
      DOUBLE[0] = value;
      for (let i = 0; i < 8; i++) this.bytes[this.at++] = DOUBLE_BYTES[i] as number;
    }
    this.time = time;
    this.step = step;
    this.value = value;
  }

  /** Reads past the end of bytes that are cut short, which `at` then shows. */
  read(): void {
    const head = this.readVarint();
    const difference = Math.floor(head / 16);
    const scale = SCALES[(head >> 1) & 3];
    if (head & 1) this.step = this.readVarint();
    this.time += this.step;
    if (scale !== undefined) {
      this.value = (unitsOf(this.value, scale) + (head & 8 ? -difference : difference)) / scale;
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
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = this.bytes[this.at++] ?? 0;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }
}

/** The first index below `count` whose time is at least `time`; else `count`. */
export function lowerBound(count: number, timeAt: (index: number) => number, time: number): number {
  let low = 0;
  for (let high = count; low < high; ) {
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
