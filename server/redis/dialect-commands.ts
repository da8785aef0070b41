/**
 * Gives a server the commands of the mode that `emulate` names, and keeps those of the other mode for a primary and an
 * AOF: what they send is always understood. In the default mode, Redis' commands are loaded when such a request comes.
 */

import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import type { Request } from '../../protocol/request.js';
import type { ClientCall } from '../clients/call.js';
import type { Client } from '../clients/state/client.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { Emulation } from '../context/emulation.js';
import { ModuleHints } from '../context/module-hints.js';
import { PinnedVersion } from '../versions/pinned-version.js';
import { type RedisCore, redisFor } from './commands/redis.js';
import { acceptRulesOfRedis, leftOutCommand } from './left-out.js';
import { useOlderFlags } from './older-flags.js';
import { emulateNestingErrors } from './transactions.js';

/** The commands that Redis has otherwise, or alone, with the words that only its clients use. */
const DIFFERENT = new Map([
  ...withWords('set', 'ifdeq ifdne'),
  ...withWords('delex', 'ifdeq ifdne'),
  ...withWords('bitop', 'diff diff1 andor one'),
  ...withWords('zunion zinter zunionstore zinterstore', 'count'),
  ...withWords('xadd xtrim', 'keepref delref acked idmp idmpauto'),
  ...withWords('xreadgroup', 'claim'),
  ...withWords('xdelex xackdel hsetex hgetex hexpire hpexpire hexpireat hpexpireat'),
  ...withWords('digest xnack xcfgset xidmprecord'),
]);

const MAX_WORD_BYTES = 32;

function withWords(names: string, words = ''): [string, string[]][] {
  return names.split(' ').map((name) => [name, words === '' ? [] : words.split(' ')]);
}

/** The beginning of argument `i`, in lower case. */
function wordOf({ argc, bytes, starts, ends }: Request, i: number): string {
  if (i >= argc) return '';
  const start = starts[i] as number;
  return toLatin1(bytes, start, Math.min(ends[i] as number, start + MAX_WORD_BYTES)).toLowerCase();
}

/** The error for a request about a feature of Redis that this server lacks; null for other requests. */
export function leftOutError(request: Request, emulation?: Emulation): Refusal | null {
  return leftOutCommand(wordOf(request, 0), wordOf(request, 1), emulation);
}

/** A command has rejected a request. */
export interface FailedAttempt {
  readonly entry: CommandEntry;
  readonly refusal: Refusal;
}

export class DialectCommands {
  /** Null if `emulate` has no version. */
  readonly pinned: PinnedVersion | null;
  readonly moduleHints: ModuleHints;
  private readonly context: ServerContext;
  private readonly commands: CommandTable;
  /** Null in the default mode. */
  private readonly redis: RedisCore | null = null;

  constructor(context: ServerContext, commands: CommandTable) {
    this.context = context;
    this.commands = commands;
    this.moduleHints = new ModuleHints(context, commands);
    // A Sentinel has no data, and no such commands.
    const hasData = commands.originals.has('set');
    if (hasData && context.emulation.name === 'redis') {
      this.redis = redisFor(context);
      this.redis.offer(commands);
      acceptRulesOfRedis(commands, context.log);
    } else if (hasData) {
      commands.beforeReplicationOnly = (request) => {
        if (!DIFFERENT.has(wordOf(request, 0))) return;
        commands.beforeReplicationOnly = null;
        commands.addReplicationOnly(redisFor(context).obeyed);
      };
    }
    emulateNestingErrors(commands, context.emulation);
    if (!context.emulation.isValkey92) useOlderFlags(commands);
    this.pinned = context.emulation.release === null ? null : new PinnedVersion(context, commands);
  }

  /** The pinned version, if there is one and it applies to this client. */
  pinnedFor(client: Client): PinnedVersion | null {
    return this.pinned !== null && client.isVersionChecked ? this.pinned : null;
  }

  /**
   * A command has refused a request, and so changed nothing. One from a primary or an AOF is run as the command of the
   * other mode.
   *
   * @param attempts - Gets the error of the other mode's command, if that fails too.
   * @returns The error to reply with; null if the request has been run.
   */
  refused(
    call: ClientCall,
    entry: CommandEntry,
    refusal: Refusal,
    attempts?: FailedAttempt[],
  ): Refusal | null {
    const words = DIFFERENT.get(entry.fullName);
    if (words === undefined || refusal.code !== 'ERR') return this.reworded(refusal);
    if (call.mustObey) return this.obey(call, entry, refusal, attempts);
    if (this.redis !== null) return this.reworded(refusal);
    for (let i = 1; i < call.argc; i++) {
      if (!words.some((word) => call.is(i, word))) continue;
      const [name, option] = [entry.fullName, call.word(i)].map((word) => word.toUpperCase());
      this.context.emulation.expectsRedis(`sent ${name} with ${option}`);
    }
    return this.reworded(refusal);
  }

  /** An error in the words of the emulated server. */
  reworded(refusal: Refusal): Refusal {
    const newest = this.redis?.textFor(refusal) ?? refusal;
    return this.pinned?.reworded(newest) ?? newest;
  }

  /** A request names no command, or has too few or many words. Returns a better error than the usual one, or null. */
  unknown(request: Request): Refusal | null {
    const { commands, context } = this;
    const other = commands.resolveReplicationOnly(request);
    const spec = other?.command.spec;
    if (spec?.module !== undefined && context.emulation.predatesModuleCommand(spec)) {
      context.emulation.reportMissing(spec.name, spec);
      return null;
    }
    if (this.redis !== null) return leftOutError(request, context.emulation);
    const own = other && commands.originals.get(other.fullName.toLowerCase());
    if (other?.arityFits(request.argc) && !own?.arityFits(request.argc)) {
      context.emulation.expectsRedis(`sent ${other.fullName.toUpperCase()} as Redis has it`);
    }
    return null;
  }

  private obey(
    call: ClientCall,
    entry: CommandEntry,
    refusal: Refusal,
    attempts?: FailedAttempt[],
  ): Refusal | null {
    const other = this.commands.resolveReplicationOnly(call.request);
    if (other === undefined || other === entry || !other.arityFits(call.argc)) return refusal;
    try {
      other.run(call);
      return null;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      attempts?.push({ entry: other, refusal: error });
      return refusal;
    }
  }
}
