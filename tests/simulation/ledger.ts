/** The plain model: lists to which clients append numbers, and what each client was told. */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { DATABASES, TAGS } from './requests.js';

export const LEDGER_DATABASE = DATABASES;
export const LEDGER_KEYS = TAGS.map((tag) => `${tag}ledger`);

export class Ledger {
  private next = 1;
  /** By key: numbers that the list must hold, and numbers whose client never got an answer. */
  private readonly confirmed = new Map(LEDGER_KEYS.map((key) => [key, new Set<number>()]));
  private readonly possible = new Map(LEDGER_KEYS.map((key) => [key, new Set<number>()]));
  /** Replies to requests that were sent before the last loss prove nothing. */
  private losses = 0;

  /** @param send - Appends the number, and resolves to the reply or error. */
  async append(key: string, send: (number: number) => Promise<unknown>): Promise<void> {
    const number = this.next++;
    const { losses } = this;
    this.possible.get(key).add(number);
    const reply = await send(number);
    if (typeof reply === 'number' && losses === this.losses) this.confirmed.get(key).add(number);
    // A command that is refused has not run. One that fails for lack of memory may have.
    if (reply instanceof ReplyError && !/no memory/.test(reply.message))
      this.possible.get(key).delete(number);
  }

  /** Something has happened that may lose confirmed writes, e.g. a forced failover. */
  forgive(): void {
    this.losses++;
    for (const numbers of this.confirmed.values()) numbers.clear();
  }

  /** Compares a list with the model, which then relies on all that is in it. Returns the difference, or null. */
  check(key: string, list: readonly number[]): string | null {
    const present = new Set(list);
    if (present.size < list.length) return `${key} holds a number twice: ${list}`;
    const strange = list.find((number) => !this.possible.get(key).has(number));
    if (strange !== undefined) return `${key} holds ${strange}, which was refused or lost`;
    const lost = [...this.confirmed.get(key)].filter((number) => !present.has(number));
    if (lost.length > 0) return `${key} lacks the confirmed writes ${lost}`;
    this.confirmed.set(key, present);
    return null;
  }
}
