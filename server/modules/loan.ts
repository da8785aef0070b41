/**
 * Lends a module objects that the server reuses, such as a call and its reply writer. A module that keeps one, as in a
 * callback, would reach another client's request with it.
 */
import { Misuse } from '../../protocol/misuse.js';

/** Nothing was changed, so the server may go on even if nobody catches it. */
export class LoanEnded extends Misuse {}

export class Loan {
  isOver = false;
  private readonly borrower: string;

  /** @param borrower - The module's function, for the error. */
  constructor(borrower: string) {
    this.borrower = borrower;
  }

  /** Returns a stand-in for `target` that throws once the loan is over. `own` replaces members. */
  lend<T extends object>(target: T, own: Partial<T> = {}): T {
    return new Proxy(target, {
      get: (_, name) => {
        this.check();
        const member: unknown = Reflect.get(Object.hasOwn(own, name) ? own : target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => {
          this.check();
          return member.apply(target, args);
        };
      },
      set: (_, name, value) => {
        this.check();
        return Reflect.set(target, name, value);
      },
    });
  }

  private check(): void {
    if (!this.isOver) return;
    throw new LoanEnded(
      `${this.borrower} used its argument after it had returned. A module's command can wait with host.replyInSteps`,
    );
  }
}
