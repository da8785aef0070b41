/**
 * Applies the version in the `emulate` parameter: rejects the requests that it does not support, and returns replies in
 * its shape. The versions themselves are data in the commands' specs: see protocol/versions.ts.
 *
 * The command table keeps all commands, because a primary, an AOF and the test API need them. Commands that differ in
 * the pinned version are wrapped in a check. A server without a pinned version never loads this directory.
 */
import { RequestArguments } from '../../datatypes/command/arguments.js';
import type { Command } from '../../datatypes/command/command.js';
import { typeNameOf } from '../../datatypes/keys/type-names.js';
import { NONE } from '../../datatypes/store/arena.js';
import { badAclRule } from '../../protocol/refusals/acl.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { SCRIPT_UNKNOWN_COMMAND, SCRIPT_WRONG_ARITY } from '../../protocol/refusals/scripts.js';
import type { Request } from '../../protocol/request.js';
import { firstVersion, type Versioned, versionNumber } from '../../protocol/versions.js';
import type { Table } from '../../scripting/machine/table.js';
import { RuleFault } from '../acl/invalid-rule.js';
import type { ClientCall } from '../clients/call.js';
import { arityFits } from '../command-table/facts.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { unknownCommandOf, unknownSubcommandOf } from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import type { Emulation } from '../context/emulation.js';
import { textFor } from '../redis/commands/texts.js';
import { type MissingFeature, OlderCommand } from './older-command.js';
import { withOlderInfo } from './older-info.js';
import { hideNewerApi } from './older-lua.js';
import { runWithOlderReply } from './older-reply.js';
import { olderTexts } from './older-texts.js';
import { stralgo } from './stralgo.js';

/** Before this version, a subcommand was an argument that its command checked when it ran, not when it was queued. */
const SUBCOMMANDS = { since: '7.0.0' };
/** Before this version, a script got the same error for an unknown subcommand as for an unknown command. */
const SCRIPT_SUBCOMMAND_ERROR = { since: '9.1.0' };
/** Before this version, Valkey had Redis' error texts. */
const VALKEY_TEXTS = { since: '8.0.0' };

const ACL_CATEGORIES = new Map<string, Versioned>([
  ['array', { redisSince: '8.8.0' }],
  ['pathhash', { since: '9.2.0' }],
]);

/** The type of the key in argument 1. The lookup has no side effects. */
function typeOfKey(call: ClientCall): string {
  const ref = call.db.entryOf(call.buffer, call.start(1), call.end(1));
  return ref === NONE || call.db.isExpired(ref) ? 'none' : typeNameOf(call, ref);
}

export class PinnedVersion {
  private readonly context: ServerContext;
  private readonly emulation: Emulation;
  private readonly table: CommandTable;
  /** The built-in commands and subcommands, by full name. */
  private readonly older = new Map<string, OlderCommand>();
  private readonly olderText: (error: Refusal) => Refusal;
  private described: { readonly source: unknown; readonly table: CommandTable } | null = null;

  constructor(context: ServerContext, table: CommandTable) {
    this.context = context;
    this.emulation = context.emulation;
    this.table = table;
    this.olderText = olderTexts(this.emulation);
    const wrapped = [...table.originals.values()].flatMap(({ command, fullName }) => {
      const isBuiltIn = command.spec.module === undefined && !fullName.includes('|');
      const checked = isBuiltIn ? this.withChecks(command) : command;
      return checked === command ? [] : [checked];
    });
    table.replace(this.older.get('lcs')?.exists === false ? [...wrapped, stralgo] : wrapped);
  }

  /** Returns the command itself if it is the same in the pinned version. */
  private withChecks(command: Command): Command {
    const { spec } = command;
    const older = new OlderCommand(spec, this.emulation);
    const isEarly = older.isCheckedEarly;
    this.older.set(spec.name, older);
    const subcommands = command.subcommands?.map((subcommand) => this.withChecks(subcommand));
    if (!isEarly && !older.hasChanged) return subcommands ? { ...command, subcommands } : command;
    const paths = older.changes.flatMap(({ reply = [] }) => reply.map((path) => path.split('.')));
    const keyType = older.changes.find((change) => change.needsKeyOfType)?.needsKeyOfType;
    const run = (call: ClientCall) => {
      if (!call.client.isVersionChecked) return command.run(call);
      const missing = this.missingIn(older, call, call.isFromScript);
      if (missing.length > 0) {
        const error = this.report(missing);
        if (keyType === undefined || typeOfKey(call) === keyType) throw error;
      }
      if (paths.length > 0) runWithOlderReply(call, command, paths);
      else command.run(call);
    };
    // The fast path would queue a request without asking `refuse`.
    return {
      ...command,
      run,
      ...(isEarly && { takesFastPath: false }),
      ...(subcommands && { subcommands }),
    };
  }

  /**
   * The error for a command that the pinned version lacks, or for too many arguments. It is returned before the request
   * is queued, so it aborts a transaction. An unknown option only fails when its command runs.
   */
  refuse(entry: CommandEntry, request: Request, isFromScript: boolean): Refusal | null {
    const older = this.older.get(entry.fullName);
    if (!older?.isCheckedEarly || this.isArgument(older)) return null;
    if (this.missingCommand(older, request, isFromScript) === null) return null;
    const words = Object.assign(new RequestArguments(), { request });
    return this.report(this.missingIn(older, words, isFromScript));
  }

  /** All features of a request that the pinned version lacks. The first one determines the error. */
  private missingIn(
    older: OlderCommand,
    words: RequestArguments,
    script: boolean,
  ): MissingFeature[] {
    const { clusterEnabled, requireSameSlot } = this.context.config.values;
    const cluster = clusterEnabled || requireSameSlot;
    const missing = older.missingIn(words, { script, cluster, standalone: !clusterEnabled });
    const command = older.isCheckedEarly ? this.missingCommand(older, words.request, script) : null;
    return command === null ? missing : [command, ...missing];
  }

  private missingCommand(
    older: OlderCommand,
    request: Request,
    isFromScript: boolean,
  ): MissingFeature | null {
    const { arityChange, spec } = older;
    const isScriptError = isFromScript && !this.isArgument(older);
    if (!older.exists) {
      const isSubcommand = this.hasContainer(older);
      let error = isSubcommand ? unknownSubcommandOf(request) : unknownCommandOf(request);
      if (isScriptError && !(isSubcommand && this.emulation.has(SCRIPT_SUBCOMMAND_ERROR))) {
        error = SCRIPT_UNKNOWN_COMMAND;
      }
      return { title: older.title, versions: spec, error };
    }
    const fits = (arity = spec.arity) => arityFits(arity, request.argc);
    if (arityChange === undefined || fits(arityChange.arity) || !fits()) return null;
    const error = isScriptError ? SCRIPT_WRONG_ARITY : wrongArity(spec.name);
    return { title: `${older.title} with this number of arguments`, versions: arityChange, error };
  }

  /** Whether it is a subcommand of a command that the pinned version has. */
  private hasContainer({ spec }: OlderCommand): boolean {
    const container = this.older.get(spec.name.slice(0, Math.max(0, spec.name.indexOf('|'))));
    return container?.exists === true;
  }

  private isArgument(older: OlderCommand): boolean {
    return this.hasContainer(older) && !this.emulation.has(SUBCOMMANDS);
  }

  /** Reports the newest of the features, as it determines the version that the request needs. Returns the error. */
  private report(missing: readonly MissingFeature[]): Refusal {
    const age = ({ versions }: MissingFeature) => {
      const version = firstVersion(versions, this.emulation.name);
      return version === null ? Infinity : versionNumber(version);
    };
    const newest = missing.reduce((one, other) => (age(other) >= age(one) ? other : one));
    this.emulation.reportMissing(newest.title, newest.versions);
    return (missing[0] as MissingFeature).error;
  }

  /** Checks the commands and categories that ACL rules name. @throws {Refusal} If the pinned version lacks one. */
  checkAclRules(rules: readonly string[]): void {
    for (const rule of rules) {
      for (const word of rule.startsWith('(') ? rule.slice(1, -1).split(' ') : [rule]) {
        if (!/^[+-]/.test(word)) continue;
        const name = word.slice(1).toLowerCase();
        const older = this.older.get(name);
        let versions = name.startsWith('@') ? ACL_CATEGORIES.get(name.slice(1)) : older?.spec;
        // Redis 6 can allow any first argument, but cannot deny one.
        if (older && this.isArgument(older)) versions = word.startsWith('-') ? SUBCOMMANDS : {};
        if (versions === undefined || this.emulation.has(versions)) continue;
        this.emulation.reportMissing(`The ACL rule ${word.toLowerCase()}`, versions);
        throw badAclRule(rule, RuleFault.unknownCommand);
      }
    }
  }

  /** The commands as the pinned version describes them. */
  get commands(): CommandTable {
    // This array is replaced whenever the table changes.
    const source = this.table.allWithSubcommands;
    if (this.described?.source !== source) {
      const table = this.table.copy((command) => this.describe(command));
      table.categories = table.categories.filter((name) =>
        this.emulation.has(ACL_CATEGORIES.get(name) ?? {}),
      );
      this.described = { source, table };
    }
    return this.described.table;
  }

  private describe(command: Command): Command | null {
    const older = this.older.get(command.spec.name);
    if (older === undefined) return command;
    if (!older.exists) return null;
    const subcommands = command.subcommands?.flatMap(
      (subcommand) => this.describe(subcommand) ?? [],
    );
    const spec = withOlderInfo(older.olderSpec(), this.emulation);
    return { ...command, spec, ...(subcommands && { subcommands }) };
  }

  /** An error in the wording of the pinned version. */
  reworded(error: Refusal): Refusal {
    const hasRedisTexts = this.emulation.name === 'valkey' && !this.emulation.has(VALKEY_TEXTS);
    return this.olderText(hasRedisTexts ? textFor(error) : error);
  }

  restrictLua(globals: Table, isExempt: () => boolean): void {
    hideNewerApi(globals, this.emulation, isExempt);
  }
}
