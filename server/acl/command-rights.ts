/**
 * The commands that a selector allows: rules such as `+get`, `-@dangerous`, `+config|get` and `+select|0`.
 *
 * The rules are kept as text, since ACL LIST shows them. From them follows one byte for each command, which is all that
 * a request looks at. A category stands for the commands that it has now, so the bytes are worked out again when a
 * command is added.
 */
import { equalsIgnoreCase } from '../../protocol/bytes/bytes.js';
import { TextMap, TextSet } from '../../protocol/bytes/text-map.js';
import type { Request } from '../../protocol/request.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { hasBlanks, InvalidRule, RuleFault } from './invalid-rule.js';

export class CommandRights {
  private readonly commands: CommandTable;
  /** Whether all commands were allowed before the first of `rules`: so are commands to come. */
  private beginsWithAll = false;
  /** Whether each rule allows or denies, by its name in lower case, in the order in which they were given. */
  private readonly rules = new TextMap<string, boolean>();
  /** By command: the names of the rules for its subcommands or first arguments. */
  private readonly narrowerRules = new TextMap<string, TextSet>();
  /** By the ID of a command: 1 if it is allowed. */
  private allowed = new Uint8Array(0);
  /** By the ID of a command that is not allowed: the first arguments with which it is, in lower case. */
  private readonly firstArguments = new Map<number, TextSet>();

  constructor(commands: CommandTable) {
    this.commands = commands;
    this.setAll(false);
  }

  copy(): CommandRights {
    const copy = new CommandRights(this.commands);
    copy.beginsWithAll = this.beginsWithAll;
    for (const [name, allows] of this.rules) copy.record(name, allows);
    copy.allowed = this.allowed.slice();
    for (const [id, words] of this.firstArguments) copy.firstArguments.set(id, new TextSet(words));
    return copy;
  }

  /** Whether every command is allowed with all arguments. */
  get hasAll(): boolean {
    return this.allowed.every((isAllowed) => isAllowed === 1);
  }

  /** Whether a rule names this command, or one of its subcommands. @param name - In lower case. */
  mentions(name: string): boolean {
    return this.rules.has(name) || this.narrowerRules.has(name);
  }

  allows({ id }: CommandEntry): boolean {
    return this.allowed[id] === 1;
  }

  /** As `allows`, also for a command that is allowed only with certain first arguments. */
  allowsRequest(entry: CommandEntry, request: Request): boolean {
    if (this.allows(entry)) return true;
    const [start, end] = [request.starts[1] as number, request.ends[1] as number];
    const words = request.argc < 2 ? undefined : this.firstArguments.get(entry.id);
    for (const word of words ?? []) {
      if (equalsIgnoreCase(request.bytes, start, end, word)) return true;
    }
    return false;
  }

  /** @param rule - It begins with `+` or `-`. @throws {InvalidRule} Nothing has changed then. */
  apply(rule: string): void {
    const allows = rule.startsWith('+');
    const name = rule.slice(1).replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
    if (name === '@all') {
      this.setAll(allows);
      return;
    }
    const wasDenied = this.rules.get(name) === false;
    this.change(name, allows);
    this.record(name, allows);
    if (!this.commands.lacked?.has(name)) return;
    // The replaced rule may have denied a whole command. It is not saved, so its effect must not outlive it.
    if (wasDenied) this.recompute();
    this.commands.lacked.warnOf(rule);
  }

  /** An earlier rule for the same command has no effect any more, nor do those for its subcommands. */
  private record(name: string, allows: boolean): void {
    for (const narrower of this.narrowerRules.get(name) ?? []) this.rules.delete(narrower);
    this.narrowerRules.delete(name);
    this.rules.delete(name);
    this.rules.set(name, allows);
    if (!name.includes('|')) return;
    const command = name.slice(0, name.indexOf('|'));
    this.narrowerRules.set(command, (this.narrowerRules.get(command) ?? new TextSet()).add(name));
  }

  /** The rules that make these rights, as ACL LIST shows them. */
  toString(): string {
    const rules = [...this.rules].map(([name, allows]) => `${allows ? '+' : '-'}${name}`);
    return [this.beginsWithAll ? '+@all' : '-@all', ...rules].join(' ');
  }

  /** Works the rights out again: the commands of the server have changed. */
  recompute(): void {
    const rules = [...this.rules];
    this.setAll(this.beginsWithAll);
    for (const [name, allows] of rules) {
      this.change(name, allows);
      this.record(name, allows);
    }
  }

  private setAll(isAllowed: boolean): void {
    this.beginsWithAll = isAllowed;
    this.rules.clear();
    this.narrowerRules.clear();
    this.allowed = new Uint8Array(this.commands.idCount).fill(isAllowed ? 1 : 0);
    this.firstArguments.clear();
  }

  /** @param name - `get`, `config|get`, `select|0` or `@string`. */
  private change(name: string, isAllowed: boolean): void {
    if (name.startsWith('@')) {
      this.changeCategory(name.slice(1), isAllowed);
      return;
    }
    const entry = this.commands.originals.get(name);
    if (entry !== undefined) this.changeCommand(entry, isAllowed);
    else if (this.commands.lacked?.has(name)) this.changeLacked(name, isAllowed);
    else if (isAllowed) this.allowFirstArgument(name);
    else throw new InvalidRule(RuleFault.unknownCommand);
  }

  /** A subcommand of Redis may be a first argument here. That cannot be denied alone, so the whole command is. */
  private changeLacked(name: string, isAllowed: boolean): void {
    const entry = this.commands.originals.get(name.split('|')[0] as string);
    if (entry?.subcommands !== null) return;
    if (isAllowed) this.allowFirstArgument(name);
    else this.changeCommand(entry, false);
  }

  private changeCategory(category: string, isAllowed: boolean): void {
    if (!this.commands.categories.includes(category)) {
      throw new InvalidRule(RuleFault.unknownCommand);
    }
    for (const entry of this.commands.originals.values()) {
      if (entry.categories.includes(category)) this.changeCommand(entry, isAllowed);
    }
  }

  /** A container stands for all of its subcommands. */
  private changeCommand(entry: CommandEntry, isAllowed: boolean): void {
    this.firstArguments.delete(entry.id);
    for (const { id } of [entry, ...(entry.subcommands?.all ?? [])]) {
      this.allowed[id] = isAllowed ? 1 : 0;
    }
  }

  /** @param name - A command without subcommands, and its argument: `select|0`. */
  private allowFirstArgument(name: string): void {
    const bar = name.lastIndexOf('|');
    const entry = bar < 0 ? undefined : this.commands.originals.get(name.slice(0, bar));
    if (entry === undefined) throw new InvalidRule(RuleFault.unknownCommand);
    if (entry.fullName.includes('|')) throw new InvalidRule(RuleFault.argumentOfSubcommand);
    if (bar === name.length - 1) throw new InvalidRule(RuleFault.syntax);
    if (entry.subcommands !== null) throw new InvalidRule(RuleFault.unknownCommand);
    // A blank or line end in the argument would become a rule or a user of its own in a saved file.
    if (hasBlanks(name)) throw new InvalidRule(RuleFault.syntax);
    this.firstArguments.getOrInsertComputed(entry.id, () => new TextSet()).add(name.slice(bar + 1));
  }
}
