/** What a server gives one of its modules. */

import type { Caller, Pause as StepPause, Steps } from '../../api/module.js';
import type { Call } from '../../datatypes/command/call.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Emulated, ModuleHost, PinnedFeatures, TimeLimit } from '../../modules/built-in.js';
import { ownText } from '../../protocol/bytes/byte-views.js';
import type { ClientCall } from '../clients/call.js';
import type { ClientPause } from '../clients/pause.js';
import type { DeferredReply } from '../clients/state/blocked-request.js';
import type { CommandEntry } from '../command-table/table.js';
import { BUNDLE, builtInNamed } from '../config/module-names.js';
import type { ServerContext } from '../context/context.js';
import type { Acknowledgements } from '../execution/acknowledgements.js';
import type { BlockedClients } from '../execution/blocked-clients.js';
import { UserCaller } from './caller.js';
import type { AnyCommand } from './declaration.js';
import type { KeyEvents } from './key-events.js';
import { ClusterMembership, type MemberParts } from './membership.js';
import { dump, restore } from './payloads.js';
import { Scheduler, type Waiter } from './scheduler.js';
import { ModuleBackgroundWriter } from './writer.js';

export interface HostParts extends MemberParts {
  readonly blockedClients: BlockedClients;
  readonly pause: ClientPause;
  readonly acknowledgements: Acknowledgements;
}

export class Host implements ModuleHost<unknown> {
  readonly settings: Record<string, unknown> = {};
  readonly args: readonly string[];
  readonly keyspace: Keyspace;
  readonly scheduler: Scheduler;
  readonly writer: ModuleBackgroundWriter;
  readonly cluster: ClusterMembership | null;

  readonly reportKeyChanges: () => void;
  readonly watchKeys: () => void;
  readonly dump = dump;
  readonly restore = restore;

  private readonly name: string;
  /** Whether its replies are Valkey's, which node-redis misreads in RESP3. */
  private readonly isOfValkey: boolean;
  private readonly context: ServerContext;
  private readonly parts: HostParts;

  constructor(
    context: ServerContext,
    parts: HostParts,
    name: string,
    args: readonly string[],
    keyEvents: KeyEvents,
  ) {
    this.reportKeyChanges = () => keyEvents.report();
    this.watchKeys = () => keyEvents.listen();
    this.context = context;
    this.parts = parts;
    this.name = name;
    this.isOfValkey = BUNDLE.some((one) => one === builtInNamed(name));
    this.args = args;
    this.keyspace = context.keyspace;
    this.scheduler = new Scheduler(context, name);
    this.writer = new ModuleBackgroundWriter(context, parts.pause);
    this.cluster =
      parts.cluster && new ClusterMembership(context, parts, parts.cluster, this.scheduler, name);
  }

  get isLoading(): boolean {
    return this.context.dataset.isLoading;
  }

  get emulate(): Emulated {
    return this.context.emulation.name;
  }

  get emulation(): PinnedFeatures {
    return this.context.emulation;
  }

  expectsRedis(sign: string): void {
    this.context.emulation.expectsRedis(sign);
  }

  /** Runs a command of the module. */
  run(command: AnyCommand, call: Call, state: unknown): void {
    if (call.reply.resp === 3 && this.isOfValkey && isNodeRedis((call as ClientCall).client)) {
      this.expectsRedis(`asked the module ${this.name} in RESP3 with node-redis`);
    }
    command.run(call, this, state);
  }

  log(level: 'debug' | 'verbose' | 'notice' | 'warning', message: string): void {
    this.context.log[level](`<${this.name}> ${message}`);
  }

  secretBytes(count: number): Uint8Array {
    return ownText(this.context.secrets.hex(2 * count), 'hex');
  }

  callerOf(call: Call): Caller {
    const { client, db, entry, mustObey } = call as ClientCall;
    return new UserCaller(mustObey ? null : client.login.user, entry as CommandEntry, db.id);
  }

  libraryOf(call: Call): string {
    const { libraryName, libraryVersion } = (call as ClientCall).client.identity;
    return `${libraryName} ${libraryVersion}`;
  }

  replyInSteps(call: Call, given: Steps<unknown>, limit?: TimeLimit): void {
    const { scheduler } = this;
    // The steps of built-in modules return functions.
    const steps = given as Steps<DeferredReply>;
    // OOM promises that nothing has changed. The steps of a write only delete keys and wait for other nodes.
    if ((call as ClientCall).entry?.isWrite) scheduler.heapExempt.add(steps);
    if (!call.mayBlock) return scheduler.runAtOnce(steps, limit)(call.reply);
    const first = scheduler.slice(steps);
    if (first.done) return first.value(call.reply);
    this.block(call, steps, first.value, limit);
  }

  /** Blocks the client of `call` until the steps have ended. @param wait - What they have yielded last. */
  protected block(
    call: Call,
    steps: Steps<DeferredReply>,
    wait: StepPause,
    limit?: TimeLimit,
  ): void {
    const { client, entry } = call as ClientCall;
    const answer = this.parts.blockedClients.blockUntilAnswered(call as ClientCall);
    const { waiting } = client;
    const waiter: Waiter<DeferredReply> = {
      isWaiting: () => client.waiting === waiting,
      succeeded: (result) => {
        if (entry?.isWrite) this.parts.acknowledgements.noteWrite(client);
        answer(result);
      },
      failed: (refusal) => answer((reply) => reply.error(refusal)),
    };
    this.scheduler.add(steps, waiter, wait ?? undefined, limit);
  }
}

function isNodeRedis({ identity }: ClientCall['client']): boolean {
  return identity.libraryName.startsWith('node-redis');
}
