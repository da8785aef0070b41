/** The course of a write. Every write of the pages is one, and ends as done, not done or unknown. */
import type { CommandWords, Reply } from './replies.js';
import type { Reading } from './values.js';

/** Some requests of a write have run, and others have failed. */
export class PartlyDone extends Error {}

/** The data is what a write would have made of it. */
export class AlreadyDone extends Error {
  override readonly message = 'Your value is stored already, so an earlier save has run.';
}

export class Write {
  /** While it is `checking`, no request that changes data is under way. */
  state: 'checking' | 'sent' | 'done' | 'not done' | 'unknown' = 'checking';
  error: Error | undefined;
  /** The requests that were sent, and whose replies have not arrived. */
  unanswered: readonly CommandWords[] = [];
  /** Never rejects. */
  readonly ended: Promise<void>;
  private readonly changed: () => void;
  private isCancelled = false;

  /** @param work - Passes all requests that change data through `send`. */
  constructor(work: (write: Write) => Promise<unknown>, changed: () => void = () => {}) {
    this.changed = changed;
    this.ended = this.settle(work);
  }

  get isRunning(): boolean {
    return this.state === 'checking' || this.state === 'sent';
  }

  *send(requests: readonly CommandWords[]): Reading<Reply[]> {
    if (this.isCancelled) throw new Error('It was cancelled.');
    this.enter('sent', requests);
    const replies = yield [...requests];
    this.enter('checking', []);
    return replies;
  }

  /** Returns false if it is too late. */
  cancel(): boolean {
    this.isCancelled ||= this.state === 'checking';
    return this.isCancelled;
  }

  private async settle(work: (write: Write) => Promise<unknown>): Promise<void> {
    try {
      await work(this);
      this.enter('done');
    } catch (error) {
      this.error = error as Error;
      this.enter(this.state === 'sent' || error instanceof PartlyDone ? 'unknown' : 'not done');
    }
  }

  private enter(state: Write['state'], unanswered = this.unanswered): void {
    this.state = state;
    this.unanswered = unanswered;
    this.changed();
  }
}
