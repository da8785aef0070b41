/**
 * The host of a user's module. Whatever a command does, its request gets exactly one reply: it writes to a buffer of
 * its own, which reaches the client only after a check, and it can block its client only after it has returned.
 */

import type { Pause, Steps } from '../../api/module.js';
import type { Call } from '../../datatypes/command/call.js';
import type { TimeLimit } from '../../modules/built-in.js';
import { isAnswer, writeAnswer } from '../../protocol/answer.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import { isPromise, Misuse } from '../../protocol/misuse.js';
import { ReplyWriter } from '../../protocol/reply.js';
import type { RespVersion } from '../../protocol/reply-values.js';
import type { DeferredReply } from '../clients/state/blocked-request.js';
import { type AnyCommand, ownRefusal } from './declaration.js';
import type { Guard } from './guard.js';
import { Host } from './host.js';
import { Loan } from './loan.js';
import { faultOfReply } from './reply-check.js';

const FIRST_REPLY_BYTES = 256;

/** A way to answer a request other than by its reply writer. */
interface Delay {
  begin(): void;
  cancel?(): void;
}

/** The command that is running. */
interface Running {
  readonly name: string;
  readonly call: Call;
  readonly delays: Delay[];
}

export class GuardedHost extends Host {
  private readonly guard: Guard;
  private running: Running | null = null;

  constructor(guard: Guard, ...parts: ConstructorParameters<typeof Host>) {
    super(...parts);
    this.guard = guard;
  }

  override run(command: AnyCommand, call: Call, state: unknown): void {
    const { name } = command.spec;
    const delays: Delay[] = [];
    const loan = new Loan(name);
    const own: Partial<Call> = {
      effects: loan.lend(call.effects),
      bytes: (i) => copied(call.bytes(i)),
      blockForKeys: (wait) => void delays.push({ begin: () => call.blockForKeys(wait) }),
    };
    this.running = { name, call, delays };
    try {
      const run = (reply: ReplyWriter) =>
        command.run(loan.lend(call, { ...own, reply }), this, state);
      this.checkedReply(name, call.reply.resp, loan, run, delays)(call.reply);
    } catch (error) {
      for (const delay of delays) delay.cancel?.();
      throw error;
    } finally {
      this.running = null;
    }
  }

  override replyInSteps(lent: Call, steps: Steps<unknown>, limit?: TimeLimit): void {
    // Throws if the command has ended.
    const { mayBlock, reply } = lent;
    const { call, delays, name } = this.running as Running;
    if (typeof steps?.next !== 'function' || Symbol.asyncIterator in steps) {
      this.guard.run(name, () => steps);
      throw new Misuse(`${name} must give replyInSteps a generator, and not an async one`);
    }
    if (limit?.timeoutMs && ownRefusal(limit.timedOut) === null) {
      throw new Misuse(`${name} must give replyInSteps a refusal as timedOut`);
    }
    const guarded = this.guardedSteps(name, reply.resp, steps);
    const bytesBefore = reply.pendingBytes;
    const first = mayBlock ? this.scheduler.slice(guarded) : null;
    if (first?.done === false) {
      delays.push({
        begin: () => this.block(call, guarded, first.value, limit),
        cancel: () => guarded.return(() => {}),
      });
      return;
    }
    const answer = first?.done ? first.value : this.scheduler.runAtOnce(guarded, limit);
    // Steps that end within the command may have written to `call.reply`.
    if (reply.pendingBytes === bytesBefore) answer(reply);
  }

  /**
   * Calls a function of the module that answers a request: by its reply writer, by its value, or by one of `delays`.
   * Ends `loan`.
   */
  private checkedReply(
    name: string,
    resp: RespVersion,
    loan: Loan,
    write: (reply: ReplyWriter) => unknown,
    delays: readonly Delay[] = [],
  ): DeferredReply {
    const draft = new ReplyWriter(this.keyspace.arena, FIRST_REPLY_BYTES);
    draft.resp = resp;
    const integer = (value: number | bigint) => {
      if (Number.isInteger(Number(value))) return draft.integer(value);
      throw new Misuse(`${name} gave reply.integer no whole number`);
    };
    const checked = (value: unknown): DeferredReply => {
      const [delay] = delays;
      if (delays.length + Math.sign(draft.pendingBytes) > 1) {
        throw new Misuse(`${name} wrote more than one reply`);
      }
      if (delay !== undefined) return () => delay.begin();
      if (draft.pendingBytes === 0) writeValue(name, draft, value);
      const bytes = draft.consume((all, start, end) => all.subarray(start, end));
      const fault = faultOfReply(bytes, resp);
      if (fault !== null) throw new Misuse(`${name} wrote ${fault}`);
      return (reply) => {
        reply.shared(bytes);
        reply.errors += draft.errors;
        reply.lastError = draft.lastError ?? reply.lastError;
      };
    };
    try {
      const value = this.guard.run(name, () => write(loan.lend(draft, { integer })));
      return this.guard.run(name, () => checked(value));
    } finally {
      loan.isOver = true;
      draft.discard();
    }
  }

  /** If the promise of a wait is rejected, the steps are woken with its error. */
  private *guardedSteps(
    name: string,
    resp: RespVersion,
    steps: Steps<unknown>,
  ): Steps<DeferredReply> {
    const { guard } = this;
    const errors: unknown[] = [];
    let isOver = false;
    const pauseOf = (wait: Pause): Pause => {
      if (wait === undefined || wait === null) return;
      if (typeof wait !== 'function') {
        guard.run(`a step of ${name}`, () => wait);
        throw new Misuse(
          `the steps that ${name} gave replyInSteps must yield a function, or nothing`,
        );
      }
      return (wake) => {
        const [result] = guard.run(name, () => [wait(wake) as unknown]);
        if (!isPromise(result)) return;
        result.then(undefined, (error) => {
          if (isOver) return guard.log(error);
          errors.push(error);
          wake();
        });
      };
    };
    try {
      for (;;) {
        const { done, value } = guard.run(name, () =>
          errors.length > 0 ? steps.throw(errors.shift()) : steps.next(),
        );
        if (done) {
          const write = typeof value === 'function' ? value : () => value;
          return this.checkedReply(name, resp, new Loan(name), (reply) => write(reply));
        }
        const pause = guard.run(name, () => pauseOf(value));
        try {
          yield pause;
        } catch (error) {
          errors.push(error);
        }
      }
    } finally {
      isOver = true;
      guard.run(name, () => steps.return(undefined));
    }
  }
}

function writeValue(name: string, reply: ReplyWriter, value: unknown): void {
  const refused = ownRefusal(value);
  if (refused !== null) reply.error(refused);
  else if (isAnswer(value)) writeAnswer(reply, value);
  else {
    throw new Misuse(
      `${name} returned what is no reply. A promise or generator belongs in host.replyInSteps`,
    );
  }
}
