/** The model: the numbers that a client has stored, and what it was told about each. */

/** How far the ledger had come at one moment. */
export interface Expected {
  /** In order: the numbers that were acknowledged. */
  readonly accepted: readonly unknown[];
  /** Those that got no reply, or an error that leaves the result open. */
  readonly doubtful: readonly unknown[];
  /** How many of `accepted` were promised to be durable. */
  readonly promised: number;
}

export class Ledger implements Expected {
  accepted: unknown[] = [];
  doubtful: unknown[] = [];
  promised = 0;
  /** How many of `accepted` must survive the end of the process alone, because they were appended to the AOF. */
  appended = 0;

  get expected(): Expected {
    return { accepted: [...this.accepted], doubtful: [...this.doubtful], promised: this.promised };
  }

  promiseAll(): void {
    this.promised = this.accepted.length;
  }

  /** A restart has found these numbers. Later writes build on them, so none may be missing before those. */
  continueFrom(found: readonly unknown[]): void {
    this.doubtful.push(...this.accepted.filter((one) => !found.includes(one)));
    this.accepted = [...found];
  }
}

/** What is wrong with the numbers that a server has; null if nothing. */
export function mistakeIn(found: readonly unknown[], expected: Expected): string | null {
  const { accepted, doubtful, promised } = expected;
  if (new Set(found).size < found.length) return `a write is applied twice in [${found}]`;
  const strange = found.find((one) => !accepted.includes(one) && !doubtful.includes(one));
  if (strange !== undefined) return `the rejected write ${strange} is in [${found}]`;
  const needed = Math.max(promised, accepted.findLastIndex((one) => found.includes(one)) + 1);
  const lost = accepted.slice(0, needed).filter((one) => !found.includes(one));
  return lost.length === 0 ? null : `the writes [${lost}] are missing from [${found}]`;
}
