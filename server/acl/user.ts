/** A user: passwords and rights. ACL SETUSER changes them rule by rule. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { CommandTable } from '../command-table/table.js';
import { splitWords } from '../config/parameters/quoting.js';
import { InvalidRule, RuleFault } from './invalid-rule.js';
import { Selector } from './selector.js';

export const DEFAULT_USER = 'default';

/** What all users of a server have in common. */
export interface UserSettings {
  readonly commands: CommandTable;
  /** Whether new selectors allow all channels: `acl-pubsub-default`. */
  readonly allChannels: () => boolean;
}

/** Flags that older versions had: accepted, without effect. */
const OBSOLETE: ReadonlySet<string> = new Set(['sanitize-payload', 'skip-sanitize-payload']);

export class User {
  readonly name: string;
  /** Whether clients may log in as this user. Those that have logged in before stay. */
  isOn = false;
  /** Whether any password is right. */
  needsNoPassword = false;
  /** The first holds the rules that stand outside of parentheses. */
  selectors: [Selector, ...Selector[]];
  /** Whether it may do everything: then no request has to be checked. */
  isUnlimited = false;

  private readonly settings: UserSettings;
  private hashes = new Set<string>();

  /** Makes a user without any right, who cannot log in. */
  constructor(name: string, settings: UserSettings) {
    this.name = name;
    this.settings = settings;
    this.selectors = [this.newSelector()];
  }

  /**
   * Applies rules one after the other.
   *
   * @returns The first rule that is not valid, and why: nothing has changed then. Undefined when all are valid.
   */
  change(
    rules: readonly string[],
  ): { readonly rule: string; readonly fault: RuleFault } | undefined {
    const draft = this.copy();
    for (const rule of rules) {
      const fault = draft.tryApply(rule);
      if (fault !== undefined) return { rule, fault };
    }
    this.become(draft);
    return undefined;
  }

  /** Applies the valid rules, and returns the others. For a user who is thrown away if there are any. */
  changeEach(rules: readonly string[]): { readonly rule: string; readonly fault: RuleFault }[] {
    const faulty = rules.flatMap((rule) => {
      const fault = this.tryApply(rule);
      return fault === undefined ? [] : [{ rule, fault }];
    });
    this.updateLimits();
    return faulty;
  }

  /** SHA-256 hashes in hexadecimal digits. */
  get passwords(): readonly string[] {
    return [...this.hashes];
  }

  copy(): User {
    const copy = new User(this.name, this.settings);
    copy.become(this);
    return copy;
  }

  /** Takes over the passwords and rights of another user. */
  become(other: User): void {
    this.isOn = other.isOn;
    this.needsNoPassword = other.needsNoPassword;
    this.hashes = new Set(other.hashes);
    const [first, ...others] = other.selectors;
    this.selectors = [first.copy(), ...others.map((selector) => selector.copy())];
    this.updateLimits();
  }

  /** The commands of the server have changed. */
  commandsChanged(): void {
    for (const { commands } of this.selectors) commands.recompute();
    this.updateLimits();
  }

  /** Whether a password is right. The time that it takes does not depend on the passwords. */
  accepts(password: string): boolean {
    if (!this.isOn) return false;
    if (this.needsNoPassword) return true;
    const hash = Buffer.from(hashOf(password));
    let isKnown = false;
    for (const known of this.hashes) {
      if (timingSafeEqual(hash, Buffer.from(known))) isKnown = true;
    }
    return isKnown;
  }

  /** The rules that make this user, as ACL LIST and the ACL file have them. */
  toString(): string {
    const [first, ...others] = this.selectors;
    return [
      ...this.flags,
      ...this.passwords.map((hash) => `#${hash}`),
      first,
      ...others.map((selector) => `(${selector})`),
    ].join(' ');
  }

  get flags(): readonly string[] {
    return [this.isOn ? 'on' : 'off', ...(this.needsNoPassword ? ['nopass'] : [])];
  }

  private newSelector(): Selector {
    const { allChannels, commands } = this.settings;
    return Selector.create(commands, allChannels());
  }

  private updateLimits(): void {
    this.isUnlimited = this.selectors.some((selector) => selector.isUnlimited);
  }

  private tryApply(rule: string): RuleFault | undefined {
    try {
      this.apply(rule);
      return undefined;
    } catch (error) {
      if (error instanceof InvalidRule) return error.fault;
      throw error;
    }
  }

  /** Applies one rule. @throws {InvalidRule} */
  private apply(rule: string): void {
    const word = rule.toLowerCase();
    if (word === '' || OBSOLETE.has(word)) return;
    if (word === 'on' || word === 'off') this.isOn = word === 'on';
    else if (word === 'nopass' || word === 'resetpass') {
      this.needsNoPassword = word === 'nopass';
      this.hashes.clear();
    } else if (/^[>#]/.test(rule)) this.addPassword(hashIn(rule));
    else if (/^[<!]/.test(rule)) this.removePassword(hashIn(rule));
    else if (rule.startsWith('(') && rule.endsWith(')')) this.addSelector(rule.slice(1, -1));
    else if (word === 'clearselectors') this.selectors = [this.selectors[0]];
    else if (word === 'reset') {
      this.isOn = false;
      this.needsNoPassword = false;
      this.hashes.clear();
      this.selectors = [this.newSelector()];
    } else this.selectors[0].apply(rule);
  }

  private addPassword(hash: string): void {
    this.hashes.add(hash);
    this.needsNoPassword = false;
  }

  private removePassword(hash: string): void {
    if (!this.hashes.delete(hash)) throw new InvalidRule(RuleFault.unknownPassword);
  }

  /** @param rules - What stands between the parentheses. */
  private addSelector(rules: string): void {
    const selector = this.newSelector();
    for (const rule of splitWords(rules) ?? []) selector.apply(rule);
    this.selectors.push(selector);
  }
}

/** The hash that a rule for a password gives: as `#` and `!` have it, or of the text after `>` and `<`. */
function hashIn(rule: string): string {
  const text = rule.slice(1);
  if (/^[<>]/.test(rule)) return hashOf(text);
  if (!/^[0-9a-f]{64}$/.test(text)) throw new InvalidRule(RuleFault.badHash);
  return text;
}

function hashOf(password: string): string {
  return createHash('sha256').update(password, 'latin1').digest('hex');
}
