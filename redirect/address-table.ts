/**
 * The table that says where a connection goes. Each row has an address, its owner, and a destination. A thread has one table,
 * which outlives servers and test files: see "Who owns an address" in docs/development/architecture.md.
 */
import type { Socket } from 'node:net';
import { type Address, addressKey } from './address.js';

/** A call of a socket's `connect`. */
export interface ConnectCall {
  /** As its caller has spelled it. */
  readonly address: Address;
  readonly listener: (() => void) | undefined;
  /** Connects the socket with Node's own method. */
  dial(to: Address): void;
}

/**
 * - `claim`: a server of this thread has the address, or a suite has reserved it.
 * - `port`: such a server listens there. `vacated`: one has left it since the current test began.
 * - `listener`: other code of this thread listens there. The guard derives these rows.
 * - `preset`: the preset serves it. `route`: an ancestor does.
 * - `guard`: it must not reach the network. This row stays when the others have gone.
 */
export type RowKind = 'claim' | 'port' | 'vacated' | 'listener' | 'preset' | 'route' | 'guard';

export interface Row {
  readonly kind: RowKind;
  readonly address: Address;
  readonly owner?: object;
  /** Whether the tests of its owner have ended. A listener then takes precedence. */
  readonly isFinished?: boolean;
  /** Connects a socket to the destination. Without it, the socket is refused. */
  link?(socket: Socket, call: ConnectCall): void;
}

/** The kinds that decide for a socket, the strongest first. */
export const SOCKET_ORDER: readonly RowKind[] = ['claim', 'listener', 'preset', 'route', 'guard'];
/** Those for a client of the drop-in, which has no socket. */
export const MEMORY_ORDER: readonly RowKind[] = ['claim', 'port', 'preset', 'vacated'];

/** The row that decides among those of one address: the last of the strongest kind. Undefined if none does. */
export function destinationOf<T extends Row>(
  rows: readonly T[],
  order: readonly RowKind[],
): T | undefined {
  const hasListener = rows.some(({ kind }) => kind === 'listener');
  const valid = rows.filter(({ isFinished }) => !(hasListener && isFinished));
  return order.flatMap((kind) => valid.findLast((row) => row.kind === kind) ?? [])[0];
}

export class AddressTable {
  /** By `addressKey`. No list is empty. */
  private readonly lists = new Map<string, Row[]>();
  private readonly changed: () => void;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  get rows(): Row[] {
    return [...this.lists.values()].flat();
  }

  at(address: Address): readonly Row[] {
    return this.lists.get(addressKey(address)) ?? [];
  }

  /** @returns A function that deletes the row. */
  add(row: Row): () => void {
    this.lists.set(addressKey(row.address), [...this.at(row.address), row]);
    this.changed();
    return () => this.delete((one) => one === row);
  }

  delete(isEnded: (row: Row) => boolean): void {
    for (const [key, rows] of this.lists) {
      const left = rows.filter((row) => !isEnded(row));
      if (left.length === 0) this.lists.delete(key);
      else this.lists.set(key, left);
    }
    this.changed();
  }

  /** Moves the rows of these owners to the end. They keep their order among themselves. */
  raise(owners: readonly unknown[]): void {
    const rank = ({ owner }: Row): number => Number(owners.includes(owner));
    for (const rows of this.lists.values()) rows.sort((a, b) => rank(a) - rank(b));
  }
}
