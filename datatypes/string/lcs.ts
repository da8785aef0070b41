/**
 * LCS: the longest common subsequence of two strings.
 *
 * The table of lengths is filled row by row. Neighbours in a row differ by 0 or 1, so a bit is enough for each entry,
 * and one addition works out 31 of them. The same bits lead the walk back through the table.
 * Source: Hyyrö, "Bit-parallel LCS-length computation revisited" (2004).
 */

import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  LCS_LEN_AND_IDX,
  LCS_NOT_STRINGS,
  LCS_TOO_LARGE,
} from '../../protocol/refusals/strings.js';
import { integer, key, keyArg, oneOf, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type, ValueView } from '../store/entry.js';

/** Size of an entry in Valkey's table, whose memory is limited. */
const ENTRY_BYTES = 4;

interface LcsOptions {
  readonly len: boolean;
  readonly idx: boolean;
  readonly minMatchLength: number;
  readonly withMatchLength: boolean;
}

/** Reads the options from argument `from` on. @param inputsAt - For STRALGO: the first of three arguments to skip. */
export function readLcsOptions(call: Call, from: number, inputsAt = 0): LcsOptions {
  let len = false;
  let idx = false;
  let minMatchLength = 0;
  let withMatchLength = false;
  for (let i = from; i < call.argc; i++) {
    if (i === inputsAt) i += 2;
    else if (call.is(i, 'idx')) idx = true;
    else if (call.is(i, 'len')) len = true;
    else if (call.is(i, 'withmatchlen')) withMatchLength = true;
    else if (call.is(i, 'minmatchlen') && i + 1 < call.argc) minMatchLength = call.int(++i);
    else throw SYNTAX_ERROR;
  }
  if (len && idx) throw LCS_LEN_AND_IDX;
  return { len, idx, minMatchLength, withMatchLength };
}

/** A run of bytes that both strings have: its first and last offset in each. */
interface Match {
  readonly aFirst: number;
  readonly aLast: number;
  readonly bFirst: number;
  readonly bLast: number;
}

/** Bits used of each word: the last one shows what a sum carries over to the next word. */
const WORD_BITS = 31;
const ALL_BITS = 0x7fff_ffff;

/**
 * The table of lengths. Its entry (i, j) is the length of the longest common subsequence of the first i bytes of `a` and
 * the first j of `b`.
 */
class LcsTable {
  /** The length of the longest common subsequence. */
  readonly length: number;
  private readonly a: Uint8Array;
  private readonly b: Uint8Array;
  /** The rows one after the other. Bit j is 0 where entry j + 1 is greater than entry j. */
  private readonly rows: Int32Array;
  /** The words of a row. */
  private readonly width: number;

  /** @param withPath - Whether `walk` will be called. Without it, one row of memory is enough. */
  constructor(a: Uint8Array, b: Uint8Array, withPath: boolean) {
    this.a = a;
    this.b = b;
    this.width = Math.ceil(b.length / WORD_BITS);
    const step = withPath ? this.width : 0;
    this.rows = new Int32Array(this.width + a.length * step).fill(ALL_BITS, 0, this.width);
    const places = new Map<number, Int32Array>();
    for (let i = 0; i < a.length; i++) {
      const byte = a[i] as number;
      const inB = places.get(byte) ?? this.placesOf(byte);
      places.set(byte, inB);
      this.fillRow(i * step, (i + 1) * step, inB);
    }
    let length = 0;
    for (let j = 0; j < b.length; j++) if (this.grows(a.length * step, j)) length++;
    this.length = length;
  }

  /** The bits of the places where `b` has `byte`. */
  private placesOf(byte: number): Int32Array {
    const { b } = this;
    const places = new Int32Array(this.width);
    for (let j = b.indexOf(byte); j >= 0; j = b.indexOf(byte, j + 1)) {
      const word = Math.floor(j / WORD_BITS);
      places[word] = (places[word] as number) | (1 << (j % WORD_BITS));
    }
    return places;
  }

  /** Works out the row that begins at `to` from the one before it, at `from`: it may take that one's place. */
  private fillRow(from: number, to: number, places: Int32Array): void {
    const { rows, width } = this;
    let carry = 0;
    for (let i = 0; i < width; i++) {
      const above = rows[from + i] as number;
      const equal = places[i] as number;
      const sum = (((above + (above & equal)) | 0) + carry) | 0;
      carry = sum >>> WORD_BITS;
      rows[to + i] = (sum & ALL_BITS) | (above & ~equal);
    }
  }

  /** Whether entry `j + 1` is greater than entry `j` in the row that begins at `row`. */
  private grows(row: number, j: number): boolean {
    const word = this.rows[row + Math.floor(j / WORD_BITS)] as number;
    return (word & (1 << (j % WORD_BITS))) === 0;
  }

  /** Visits the pairs of equal bytes that make the subsequence, the last first. */
  walk(visit: (aIndex: number, bIndex: number) => void): void {
    const { a, b, width } = this;
    let i = a.length - 1;
    let j = b.length - 1;
    while (i >= 0 && j >= 0) {
      if (a[i] === b[j]) visit(i--, j--);
      else if (this.grows((i + 1) * width, j)) i--;
      else j--;
    }
  }

  /** The common subsequence itself. */
  text(): Uint8Array {
    const bytes = new Uint8Array(this.length);
    let at = this.length;
    this.walk((aIndex) => {
      bytes[--at] = this.a[aIndex] as number;
    });
    return bytes;
  }

  /** The runs of at least `minLength` bytes that make the subsequence, the last first. */
  matches(minLength: number): Match[] {
    const matches: Match[] = [];
    let run: Match | null = null;
    const close = () => {
      if (run !== null && run.aLast - run.aFirst + 1 >= minLength) matches.push(run);
    };
    this.walk((aIndex, bIndex) => {
      if (run !== null && run.aFirst === aIndex + 1 && run.bFirst === bIndex + 1) {
        run = { ...run, aFirst: aIndex, bFirst: bIndex };
        return;
      }
      close();
      run = { aFirst: aIndex, aLast: aIndex, bFirst: bIndex, bLast: bIndex };
    });
    close();
    return matches;
  }
}

export const lcs = command(
  {
    name: 'lcs',
    group: 'string',
    since: '7.0.0',
    arity: -3,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'], 1)],
    args: [
      keyArg('key1'),
      keyArg('key2'),
      oneOf('output', [word('LEN'), word('IDX')], { optional: true }),
      integer('min-match-len', { token: 'MINMATCHLEN', optional: true }),
      word('WITHMATCHLEN', { optional: true }),
    ],
    complexity: 'O(N × M) for strings of N and M bytes.',
    summary: 'Computes the longest common subsequence of the strings at two keys.',
  },
  (call) => {
    // Like Valkey, which reports a wrong type before a wrong option.
    const first = call.read(1);
    const second = call.read(2);
    const a = stringBytes(call, first);
    const b = stringBytes(call, second);
    replyLcs(call, a, b, readLcsOptions(call, 3));
  },
);

export function replyLcs(call: Call, a: Uint8Array, b: Uint8Array, options: LcsOptions): void {
  const tableBytes = (a.length + 1) * (b.length + 1) * ENTRY_BYTES;
  if (tableBytes > call.keyspace.settings.protoMaxBulkLen) throw LCS_TOO_LARGE;
  const table = new LcsTable(a, b, !options.len);
  if (options.len) call.reply.integer(table.length);
  else if (options.idx) replyMatches(call, table, options);
  else call.reply.bulk(table.text());
}

/** The bytes of a string, not copied; empty for NONE. @throws {Refusal} LCS_NOT_STRINGS */
export function stringBytes(call: Call, ref: Ref): Uint8Array {
  const { entries } = call.keyspace;
  if (ref === NONE) return new Uint8Array(0);
  if (entries.type(ref) !== Type.string) throw LCS_NOT_STRINGS;
  const { bytes, start, end } = entries.view(ref, new ValueView());
  return bytes.subarray(start, end);
}

function replyMatches(call: Call, table: LcsTable, options: LcsOptions): void {
  const { reply } = call;
  call.heap.reserve(table.length * HeapBytes.setEntry);
  const matches = table.matches(options.minMatchLength);
  reply.map(2);
  reply.text('matches');
  reply.array(matches.length);
  for (const { aFirst, aLast, bFirst, bLast } of matches) {
    reply.array(options.withMatchLength ? 3 : 2);
    reply.array(2);
    reply.integer(aFirst);
    reply.integer(aLast);
    reply.array(2);
    reply.integer(bFirst);
    reply.integer(bLast);
    if (options.withMatchLength) reply.integer(aLast - aFirst + 1);
  }
  reply.text('len');
  reply.integer(table.length);
}
