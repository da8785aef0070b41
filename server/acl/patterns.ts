/** The glob patterns of a selector: which keys it allows to read and to write, and which channels. */
import { latin1 } from '../../protocol/bytes/bytes.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { TextMap, TextSet } from '../../protocol/bytes/text-map.js';
import { KeyAccess } from '../command-table/keys.js';
import { hasBlanks, InvalidRule, RuleFault } from './invalid-rule.js';

const ANY_ACCESS = KeyAccess.read | KeyAccess.write;

/** Matches a pattern that ends in a `*` which is neither escaped nor in brackets. */
const ENDS_IN_WILDCARD = /^(?:[^\\[]|\\.|\[(?:[^\\\]]|\\.)*\])*\*$/s;

interface KeyPattern {
  readonly text: string;
  readonly glob: Uint8Array;
  /** Bits of `KeyAccess`. */
  access: number;
}

export class KeyPatterns {
  /** Whether all keys are allowed: `~*`. There are no patterns then. */
  allowsAll = false;
  private patterns: KeyPattern[] = [];
  private readonly byText = new TextMap<string, KeyPattern>();

  copy(): KeyPatterns {
    const copy = new KeyPatterns();
    copy.allowsAll = this.allowsAll;
    for (const pattern of this.patterns) copy.append({ ...pattern });
    return copy;
  }

  /** Allows all keys or none. */
  setAll(isAllowed: boolean): void {
    this.allowsAll = isAllowed;
    this.patterns = [];
    this.byText.clear();
  }

  private append(pattern: KeyPattern): void {
    this.patterns.push(pattern);
    this.byText.set(pattern.text, pattern);
  }

  /** @param rule - `~pattern`, `%R~pattern`, `%W~pattern` or `%RW~pattern`. @throws {InvalidRule} */
  add(rule: string): void {
    if (this.allowsAll) throw new InvalidRule(RuleFault.keysAfterAll);
    const parts = /^(?:~|%(r|w|rw|wr)(?:~|$))(.*)$/is.exec(rule);
    const [, access = '', text = ''] = parts ?? [];
    if (parts === null || hasBlanks(text)) throw new InvalidRule(RuleFault.syntax);
    const reads = access === '' || /r/i.test(access) ? KeyAccess.read : 0;
    const writes = access === '' || /w/i.test(access) ? KeyAccess.write : 0;
    const known = this.byText.get(text);
    if (known !== undefined) known.access |= reads | writes;
    else this.append({ text, glob: latin1(text), access: reads | writes });
  }

  /** Whether the key `bytes[start, end)` may be used so. @param access - Bits of `KeyAccess`. */
  allows(bytes: Uint8Array, start: number, end: number, access: number): boolean {
    if (this.allowsAll) return true;
    for (const { glob, access: allowed } of this.patterns) {
      if ((allowed & access) !== access) continue;
      if (globMatch(glob, 0, glob.length, bytes, start, end, false)) return true;
    }
    return false;
  }

  /** Whether every key that begins with `prefix` may be used so: a pattern must match it and end in a wildcard. */
  allowsPrefix(prefix: Uint8Array, access: number): boolean {
    if (this.allowsAll) return true;
    return this.patterns.some(
      ({ access: allowed, glob, text }) =>
        (allowed & access) === access &&
        ENDS_IN_WILDCARD.test(text) &&
        (/^\*+$/.test(text) || globMatch(glob, 0, glob.length, prefix, 0, prefix.length, false)),
    );
  }

  /** Whether every key may be read, whatever its name. */
  get allowsReadingAll(): boolean {
    if (this.allowsAll) return true;
    return this.patterns.some(
      ({ text, access }) => text === '*' && (access & KeyAccess.read) !== 0,
    );
  }

  /** The patterns as rules: `~a:*`, `%R~b`. */
  get rules(): string[] {
    if (this.allowsAll) return ['~*'];
    return this.patterns.map(({ text, access }) => {
      if (access === ANY_ACCESS) return `~${text}`;
      return `${access === KeyAccess.read ? '%R' : '%W'}~${text}`;
    });
  }
}

export class ChannelPatterns {
  /** Whether all channels are allowed: `&*`. There are no patterns then. */
  allowsAll = false;
  /** In the order in which they were added. */
  patterns: string[] = [];
  private known = new TextSet();

  copy(): ChannelPatterns {
    const copy = new ChannelPatterns();
    copy.allowsAll = this.allowsAll;
    copy.patterns = [...this.patterns];
    copy.known = new TextSet(this.known);
    return copy;
  }

  /** Allows all channels or none. */
  setAll(isAllowed: boolean): void {
    this.allowsAll = isAllowed;
    this.patterns = [];
    this.known.clear();
  }

  /** @param rule - `&pattern`. @throws {InvalidRule} */
  add(rule: string): void {
    if (this.allowsAll) throw new InvalidRule(RuleFault.channelsAfterAll);
    const text = rule.slice(1);
    if (hasBlanks(text)) throw new InvalidRule(RuleFault.syntax);
    if (!this.known.has(text)) this.patterns.push(text);
    this.known.add(text);
  }

  allows(channel: Uint8Array, isPattern: boolean): boolean {
    return this.allowsAll || allowsChannel(this.patterns, channel, isPattern);
  }

  get rules(): string[] {
    return this.allowsAll ? ['&*'] : this.patterns.map((text) => `&${text}`);
  }
}

/**
 * Whether one of these patterns allows a channel.
 *
 * @param isPattern - Whether it is a pattern of PSUBSCRIBE: only the very same pattern allows it.
 */
export function allowsChannel(
  patterns: readonly string[],
  channel: Uint8Array,
  isPattern: boolean,
): boolean {
  const text = isPattern ? Buffer.from(channel).toString('latin1') : '';
  return patterns.some((pattern) => {
    if (isPattern) return pattern === text;
    return globMatch(latin1(pattern), 0, pattern.length, channel, 0, channel.length, false);
  });
}
