/** What a server gives one of its modules. */
import type { Call } from '../../datatypes/command/call.js';
import { nextIteration } from '../../datatypes/event-loop.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { ModuleHost } from '../../modules/module.js';
import { UNBLOCKED } from '../../protocol/refusals/clients.js';
import { INTERNAL_ERROR } from '../../protocol/refusals/common.js';
import type { ClientCall } from '../clients/call.js';
import type { Answer } from '../clients/state/blocked-request.js';
import type { ServerContext } from '../context/context.js';
import type { BlockedClients } from '../execution/blocked-clients.js';
import { ownRefusal } from './declaration.js';

/** Other clients wait at most about this long for a module's work in steps. */
export const SLICE_MS = 0.5;

export interface HostParts {
  readonly blockedClients: BlockedClients;
}

/**
 * Blocks the client of `call`. Returns the function that gives it a reply and lets it go on; that does nothing once the
 * client has gone, or was unblocked.
 */
export function replyLater(
  { blockedClients }: HostParts,
  call: ClientCall,
): (answer: Answer) => void {
  let given: Answer | null = null;
  blockedClients.blockUntilAcknowledged(call, {
    timeoutMs: 0,
    isAcknowledged: () => given !== null,
    reply: (reply) => (given === null ? reply.error(UNBLOCKED) : given(reply)),
  });
  return (answer) => {
    given = answer;
    blockedClients.acknowledged();
  };
}

export class Host implements ModuleHost<unknown> {
  readonly settings: Record<string, unknown> = {};
  readonly args: readonly string[];
  readonly keyspace: Keyspace;
  /** Clients that wait for `replyInSteps`. */
  blockedCount = 0;

  private readonly name: string;
  private readonly context: ServerContext;
  private readonly parts: HostParts;

  constructor(context: ServerContext, parts: HostParts, name: string, args: readonly string[]) {
    this.context = context;
    this.parts = parts;
    this.name = name;
    this.args = args;
    this.keyspace = context.keyspace;
  }

  log(level: 'debug' | 'verbose' | 'notice' | 'warning', message: string): void {
    this.context.log[level](`<${this.name}> ${message}`);
  }

  secretBytes(count: number): Uint8Array {
    return Buffer.from(this.context.secrets.hex(2 * count), 'hex');
  }

  replyInSteps(call: Call, steps: Generator<void, Answer>): void {
    const first = this.slice(steps, call.mayBlock ? SLICE_MS : Infinity);
    if (first !== null) return first(call.reply);
    const { client } = call as ClientCall;
    const finish = replyLater(this.parts, call as ClientCall);
    const { waiting } = client;
    const goOn = () => {
      const answer = client.waiting === waiting ? this.laterSlice(steps) : giveUp(steps);
      if (answer === null) return later();
      this.blockedCount--;
      finish(answer);
    };
    const later = () => nextIteration(() => this.context.background.run(goOn));
    this.blockedCount++;
    later();
  }

  /** Returns null while there are steps left. */
  private slice(steps: Generator<void, Answer>, ms: number): Answer | null {
    const { clock } = this.context;
    for (const untilMs = clock.elapsedMs() + ms; clock.elapsedMs() < untilMs; ) {
      const step = steps.next();
      if (step.done) return step.value;
    }
    return null;
  }

  private laterSlice(steps: Generator<void, Answer>): Answer | null {
    // A slow script is suspended: its changes must not be seen in part.
    if (this.context.busy !== null) return null;
    try {
      return this.slice(steps, SLICE_MS);
    } catch (thrown) {
      const refused = ownRefusal(thrown);
      if (refused === null) this.context.unexpected(`in module '${this.name}'`, thrown);
      return (reply) => reply.error(refused ?? INTERNAL_ERROR);
    }
  }
}

/** Runs the `finally` blocks of steps whose client no longer waits. */
function giveUp(steps: Generator<void, Answer>): Answer {
  const nothing = () => {};
  steps.return(nothing);
  return nothing;
}
