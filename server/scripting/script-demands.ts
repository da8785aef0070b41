/** What a request that runs a script demands of the server. The flags of the script tell, if it has any. */
import type { Request } from '../../protocol/request.js';
import type { Demands } from '../command-table/demands.js';
import type { CommandEntry } from '../command-table/table.js';
import { needsMemory, ScriptFlag } from './script-flags.js';

/** One object for all requests. Finding the flags takes time, so it happens only when somebody asks. */
export class ScriptDemands implements Demands {
  private readonly findFlags: (entry: CommandEntry, request: Request) => number | null;
  private entry: CommandEntry | null = null;
  private request: Request | null = null;
  private knownFlags: number | null | undefined;

  /** @param findFlags - Returns the flags of the script that a request runs; null if it has none. */
  constructor(findFlags: (entry: CommandEntry, request: Request) => number | null) {
    this.findFlags = findFlags;
  }

  of(entry: CommandEntry, request: Request): this {
    this.entry = entry;
    this.request = request;
    this.knownFlags = undefined;
    return this;
  }

  get isRead(): boolean {
    return this.command.isRead;
  }

  get isWrite(): boolean {
    return this.flags === null ? this.command.isWrite : (this.flags & ScriptFlag.noWrites) === 0;
  }

  get isDenyOom(): boolean {
    return this.flags === null ? this.command.isDenyOom : needsMemory(this.flags);
  }

  get mayReplicate(): boolean {
    return this.flags === null ? this.command.mayReplicate : this.isWrite;
  }

  get runsWhileLoading(): boolean {
    return this.command.runsWhileLoading;
  }

  get runsWhileAsyncLoading(): boolean {
    return this.command.runsWhileAsyncLoading;
  }

  get runsWhileStale(): boolean {
    if (this.flags === null) return this.command.runsWhileStale;
    return (this.flags & ScriptFlag.allowStale) !== 0;
  }

  private get command(): CommandEntry {
    return this.entry as CommandEntry;
  }

  private get flags(): number | null {
    if (this.knownFlags === undefined) {
      this.knownFlags = this.findFlags(this.command, this.request as Request);
    }
    return this.knownFlags;
  }
}
