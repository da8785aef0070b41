/**
 * A selector: one set of rights. A request may run if one selector of its user allows all of it: the command, its
 * database, its keys and its channels.
 */

import { quoted } from '../../protocol/split-words.js';
import type { CommandTable } from '../command-table/table.js';
import { CommandRights } from './command-rights.js';
import { InvalidRule, RuleFault } from './invalid-rule.js';
import { ChannelPatterns, KeyPatterns } from './patterns.js';

const MAX_DATABASE = 2 ** 31 - 1;

export class Selector {
  readonly commands: CommandRights;
  readonly keys: KeyPatterns;
  readonly channels: ChannelPatterns;
  /** The numbers of the allowed databases in ascending order; null if all are allowed. */
  databases: readonly number[] | null = null;

  private constructor(commands: CommandRights, keys: KeyPatterns, channels: ChannelPatterns) {
    this.commands = commands;
    this.keys = keys;
    this.channels = channels;
  }

  /** Makes a selector without rights to commands and keys. @param allChannels - `acl-pubsub-default`. */
  static create(commands: CommandTable, allChannels: boolean): Selector {
    const channels = new ChannelPatterns();
    channels.allowsAll = allChannels;
    return new Selector(new CommandRights(commands), new KeyPatterns(), channels);
  }

  copy(): Selector {
    const copy = new Selector(this.commands.copy(), this.keys.copy(), this.channels.copy());
    copy.databases = this.databases;
    return copy;
  }

  /** Whether it allows everything. */
  get isUnlimited(): boolean {
    const { channels, commands, databases, keys } = this;
    return keys.allowsAll && channels.allowsAll && databases === null && commands.hasAll;
  }

  /** @throws {InvalidRule} */
  apply(rule: string): void {
    const word = rule.toLowerCase();
    const first = rule[0] ?? '';
    if (word === 'allkeys' || word === '~*') this.keys.setAll(true);
    else if (word === 'resetkeys') this.keys.setAll(false);
    else if (word === 'allchannels' || word === '&*') this.channels.setAll(true);
    else if (word === 'resetchannels') this.channels.setAll(false);
    else if (word === 'alldbs') this.databases = null;
    else if (word === 'resetdbs') this.databases = [];
    else if (word.startsWith('db=')) this.databases = readDatabases(rule.slice(3));
    else if (word === 'allcommands') this.commands.apply('+@all');
    else if (word === 'nocommands') this.commands.apply('-@all');
    else if (first === '~' || first === '%') this.keys.add(rule);
    else if (first === '&') this.channels.add(rule);
    else if (first === '+' || first === '-') this.commands.apply(rule);
    else throw new InvalidRule(RuleFault.syntax);
  }

  /** The rules that make this selector, as ACL LIST shows them. */
  toString(): string {
    return this.rules.join(' ');
  }

  /** The same as one rule in parentheses. There, quotes are syntax, a bare 0xff is dropped, and a final `)` closes it. */
  toNestedRule(): string {
    const nested = (rule: string) =>
      /["'\xff]|\)$/.test(rule) ? quoted(rule).replaceAll(')', '\\x29') : rule;
    return `(${this.rules.map(nested).join(' ')})`;
  }

  private get rules(): string[] {
    const { channels, commands, databases, keys } = this;
    const parts = [...keys.rules];
    if (!channels.allowsAll) parts.push('resetchannels');
    parts.push(...channels.rules);
    // `alldbs` is left out: older versions do not know the rule.
    if (databases !== null) parts.push(databases.length === 0 ? 'resetdbs' : this.databaseRule);
    return [...parts, ...`${commands}`.split(' ')];
  }

  /** The allowed databases as a rule: `db=0,1`; empty when there are none. */
  get databaseRule(): string {
    if (this.databases === null) return 'alldbs';
    return this.databases.length === 0 ? '' : `db=${this.databases.join(',')}`;
  }
}

/** @param list - Numbers with commas between them. */
function readDatabases(list: string): readonly number[] {
  const found = new Set<number>();
  for (const word of list.split(',')) {
    if (!/^[\t-\r ]*[+-]?\d+$/.test(word)) throw new InvalidRule(RuleFault.syntax);
    const database = Number(word);
    if (database < 0 || database > MAX_DATABASE)
      throw new InvalidRule(RuleFault.databaseOutOfRange);
    found.add(database);
  }
  return [...found].sort((a, b) => a - b);
}
