/** Recognizes and decodes values in gzip and MessagePack. Both can expand a thousandfold, so the result has a limit. */
import { decode as decodeMessagePack, ExtData } from '@msgpack/msgpack';
import { Gunzip } from 'fflate';
import { arrayOfBytes, bytesOfText, hexOf, stringOfBytes } from './text.js';

const MAX_DECODED_BYTES = 8 * 1024 * 1024;
/** A byte of MessagePack can become an object of fifty. */
const MAX_PACKED_BYTES = 4 * 1024 * 1024;
/** Inflates to at most 1 MiB. */
const GZIP_STEP_BYTES = 1024;

export interface Decoded {
  /** The name of the format, such as `gzip` or `gzip + MessagePack`. */
  readonly format: string;
  /** A byte string. MessagePack is written like JSON. */
  readonly bytes: string;
  /** Why that is not the whole value; empty if it is. */
  readonly problem: string;
}

const TOO_LARGE = 'The decoded value is larger than the console decodes. Save it as a file.';

const isGzip = (bytes: string) => bytes.startsWith('\x1f\x8b\x08');
/** Only an array or a map counts: most single bytes are valid MessagePack. */
const isContainer = (bytes: string) => /^[\x80-\x9f\xdc-\xdf]/.test(bytes);

/** Whether a value may be encoded, judged by its first bytes. */
export const mayBeEncoded = (start: string) => isGzip(start) || isContainer(start);

/** Null for bytes in neither format. */
export function decode(bytes: string, maxBytes = MAX_DECODED_BYTES): Decoded | null {
  if (!isGzip(bytes)) return unpack(bytes, maxBytes);
  const inflated = gunzip(bytes, maxBytes);
  const inner = inflated.problem === '' ? unpack(inflated.bytes, maxBytes) : null;
  return inner === null ? inflated : { ...inner, format: 'gzip + MessagePack' };
}

function gunzip(packed: string, maxBytes: number): Decoded {
  let [bytes, problem] = ['', ''];
  const stream = new Gunzip((part) => {
    bytes += stringOfBytes(part.subarray(0, Math.max(0, maxBytes + 1 - bytes.length)));
  });
  try {
    for (let at = 0; at < packed.length && bytes.length <= maxBytes; at += GZIP_STEP_BYTES) {
      const end = at + GZIP_STEP_BYTES;
      stream.push(arrayOfBytes(packed.slice(at, end)), end >= packed.length);
    }
  } catch (error) {
    problem = `It is damaged: ${(error as Error).message}.`;
  }
  if (bytes.length > maxBytes) problem = TOO_LARGE;
  return { format: 'gzip', bytes: bytes.slice(0, maxBytes), problem };
}

function unpack(packed: string, maxBytes: number): Decoded | null {
  if (!isContainer(packed) || !isOneValue(packed)) return null;
  const format = 'MessagePack';
  if (packed.length > Math.min(maxBytes, MAX_PACKED_BYTES)) {
    return { format, bytes: '', problem: TOO_LARGE };
  }
  const printer = new Printer(maxBytes);
  try {
    const mapKeyConverter = (key: unknown) => printer.nameOf(key);
    printer.print(decodeMessagePack(arrayOfBytes(packed), { useBigInt64: true, mapKeyConverter }));
    return { format, bytes: printer.text, problem: '' };
  } catch (error) {
    return { format, bytes: printer.text, problem: (error as Error).message };
  }
}

/** For the marks 0xc0 to 0xdf: the size of the length that follows, and of the parts that have a fixed size. */
const LENGTH_BYTES = [...'00001241240000000000000001242424'].map(Number);
const FIXED_BYTES = [0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17];

/**
 * Whether the lengths in MessagePack add up to exactly these bytes. The library allocates each array before it reads
 * the elements, so a few kilobytes of false lengths would take all memory.
 */
function isOneValue(bytes: string): boolean {
  let at = 0;
  for (let missing = 1; missing > 0; missing--) {
    if (missing > bytes.length - at) return false;
    const mark = bytes.charCodeAt(at++);
    if (mark < 0x80 || mark >= 0xe0) continue;
    let length = mark < 0xc0 ? mark & (mark < 0xa0 ? 15 : 31) : 0;
    for (let i = LENGTH_BYTES[mark - 0xc0] ?? 0; i > 0; i--) {
      length = length * 256 + (bytes.charCodeAt(at++) || 0);
    }
    if (mark < 0x90 || mark >= 0xde) missing += 2 * length;
    else if (mark < 0xa0 || mark >= 0xdc) missing += length;
    else at += length + (FIXED_BYTES[mark - 0xc0] ?? 0);
  }
  return at === bytes.length;
}

const MAX_DEPTH = 200;

/** Writes decoded MessagePack as indented JSON, with what JSON lacks in angle brackets. */
class Printer {
  text = '';
  private readonly maxBytes: number;
  private readonly keys: unknown[] = [];

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** A key of a map may be any value, and an object would sort those that are numbers. */
  nameOf(key: unknown): string {
    return `k${this.keys.push(key) - 1}`;
  }

  print(value: unknown, depth = 0): void {
    if (depth > MAX_DEPTH) throw new Error(`It is nested more than ${MAX_DEPTH} deep.`);
    const scalar = scalarText(value);
    if (scalar !== null) return this.add(bytesOfText(scalar));
    const isArray = Array.isArray(value);
    const entries = Object.entries(value as object);
    this.add(isArray ? '[' : '{');
    for (const [i, [name, element]] of entries.entries()) {
      this.add(`${i > 0 ? ',' : ''}\n${'  '.repeat(depth + 1)}`);
      if (!isArray) {
        this.print(this.keys[Number(name.slice(1))], depth + 1);
        this.add(': ');
      }
      this.print(element, depth + 1);
    }
    this.add((entries.length > 0 ? `\n${'  '.repeat(depth)}` : '') + (isArray ? ']' : '}'));
  }

  private add(text: string): void {
    const room = this.maxBytes - this.text.length;
    this.text += text.slice(0, room);
    if (text.length > room) throw new Error(TOO_LARGE);
  }
}

function scalarText(value: unknown): string | null {
  const hex = (bytes: unknown) => stringOfBytes(bytes as Uint8Array).replace(/./gs, hexOf);
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return `${value}`;
  if (ArrayBuffer.isView(value)) return `<bytes ${hex(value)}>`;
  if (value instanceof ExtData) return `<extension ${value.type} ${hex(value.data)}>`;
  return 'toJSON' in value ? `<time ${(value as Date).toJSON()}>` : null;
}
