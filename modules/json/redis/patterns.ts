/** The regular expressions of one walk. Their cost is known before they are compiled or run. */
import type { HeapGuard } from '../../../datatypes/heap.js';
import { compileRegex, type Regex } from '../regex/regex.js';
import type { RegexTest } from './parser.js';
import { INVALID_REGEX, REGEX_TOO_LARGE } from './refusals.js';

const MAX_PATTERN_BYTES = 2048;
/** With its repetitions written out. */
const MAX_ATOMS = 20_000;
const MAX_KEPT = 16;
/**
 * The costs, in steps of a walk: to compile a byte of a pattern, one of its atoms, or a class beyond ASCII whose case is
 * ignored; and to run an instruction.
 */
const Steps = { patternByte: 400, atom: 20, foldedClass: 200_000, instruction: 1 / 4 } as const;
/** The heap that re2js may take for one expression: for an atom, and for the states of its automaton. */
const [ATOM_BYTES, STATE_BYTES, MAX_STATES_BYTES] = [300, 1000, 8 * 2 ** 20];

/** An escape, a class, a counted repetition, or another character. */
const TOKEN = /\\[pPx]\{[^}]*\}|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]?|\{\d+(?:,\d*)?\}|./gs;

export class Patterns {
  private readonly heap: HeapGuard;
  private readonly spend: (steps: number) => void;
  private readonly kept = new Map<string, Regex | null>();

  constructor(heap: HeapGuard, spend: (steps: number) => void) {
    this.heap = heap;
    this.spend = spend;
  }

  /** As RFC 9535 has it, an invalid pattern of `match` or `search` matches nothing. That of `=~` is an error. */
  test(kind: RegexTest['kind'], text: Uint8Array, pattern: Uint8Array): boolean {
    if (pattern.length > MAX_PATTERN_BYTES) throw REGEX_TOO_LARGE;
    this.spend(pattern.length);
    const source = Buffer.from(pattern).toString();
    const regex = this.compiled(kind === '=~' ? source : fromIRegexp(source));
    if (regex === null && kind === '=~') throw INVALID_REGEX;
    if (regex === null) return false;
    this.spend(text.length * regex.size * Steps.instruction);
    this.heap.reserve(Math.min(text.length * STATE_BYTES, MAX_STATES_BYTES));
    return regex.test(text, kind === 'match');
  }

  private compiled(source: string): Regex | null {
    const { kept } = this;
    let regex = kept.get(source);
    if (regex !== undefined) return regex;
    const atoms = atomsOf(source);
    if (atoms > MAX_ATOMS) throw REGEX_TOO_LARGE;
    this.spend(source.length * Steps.patternByte + atoms * Steps.atom);
    this.spend(foldedClassesOf(source) * Steps.foldedClass);
    this.heap.reserve(atoms * ATOM_BYTES);
    regex = compileRegex(source);
    if (kept.size === MAX_KEPT) kept.clear();
    kept.set(source, regex);
    return regex;
  }
}

/** In RFC 9485 a dot matches neither of the two line ends. */
function fromIRegexp(source: string): string {
  return source.replace(TOKEN, (token) => (token === '.' ? '[^\\n\\r]' : token));
}

/** The library goes through each character of such a range. */
function foldedClassesOf(source: string): number {
  if (!/\(\?[a-zA-Z]*i/.test(source)) return 0;
  return source.match(/-(?:\\x\{|[\u1000-\uffff])/g)?.length ?? 0;
}

/** How many characters and classes a pattern has when its counted repetitions are written out. */
function atomsOf(source: string): number {
  const outer: number[] = [];
  let [atoms, last] = [0, 0];
  for (const [token] of source.matchAll(TOKEN)) {
    if (token === '(') {
      outer.push(atoms);
      [atoms, last] = [0, 0];
    } else if (token === ')') [atoms, last] = [atoms + (outer.pop() ?? 0), atoms];
    else if (/^\{\d/.test(token)) {
      const times = Math.max(1, ...token.slice(1, -1).split(',').map(Number));
      [atoms, last] = [atoms + last * (times - 1), last * times];
    } else [atoms, last] = [atoms + 1, 1];
  }
  return outer.reduce((sum, more) => sum + more, atoms);
}
