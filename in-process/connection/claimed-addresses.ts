/**
 * The rows that the servers of this realm have in the table of addresses. A server claims an address such as
 * `cache.example:6379`, and sockets that this process opens to it reach the server without the network.
 */
import type { Socket } from 'node:net';
import { type Address, readAddress } from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { destinationOf, type Row, type RowKind } from '../../redirect/address-table.js';
import { type LinkOptions, linkSocket } from '../../redirect/socket-link.js';
import { EngineStream } from './engine-stream.js';
import { type ClientRoute, follow, type LocalServer } from './route.js';
import { testFile } from './test-file.js';

/** A row of the kind `claim`, `port` or `vacated`. */
export interface ServerRow extends Row {
  /** Where connections go; undefined if they are refused. */
  readonly target: ClientRoute;
  /** Whether its owner is a suite, which holds the place for a server that is not created yet, or is closed. */
  readonly isReservation?: boolean;
}

const { table } = addressGuard;
/** The rows of this realm. Those of another test file do not count for its clients. */
const ownRows = new WeakSet<Row>();
/** Owners whose tests have ended. */
export const finishedOwners = new WeakSet<object>();

const forgetPorts = (): void => table.delete((row) => row.kind !== 'claim' && ownRows.has(row));

/** @returns A function that deletes the row. */
export function addRow(given: ServerRow): () => void {
  const row: ServerRow = {
    ...given,
    get isFinished() {
      return finishedOwners.has(given.owner ?? given);
    },
    link: (socket, call) => linkByRoute(socket, () => claimAt(call.address)?.target(), call),
  };
  ownRows.add(row);
  if (row.kind !== 'claim') testFile.atEnd(forgetPorts);
  return table.add(row);
}

/** Deletes the rows of a kind, or only those of one owner. */
export function deleteRows(kind: RowKind, owner?: object): void {
  table.delete(
    (row) => row.kind === kind && ownRows.has(row) && (owner ?? row.owner) === row.owner,
  );
}

/** The row that decides for a client of this realm. @param ignored - Owners whose claims do not count. */
export function rowAt(
  address: Address,
  order: readonly RowKind[],
  ignored: readonly unknown[] = [],
): Row | undefined {
  const counts = (row: Row): boolean =>
    'target' in row
      ? ownRows.has(row) && !(row.kind === 'claim' && ignored.includes(row.owner))
      : true;
  return destinationOf(addressGuard.rowsAt(address).filter(counts), order);
}

export function claimAt(address: Address, ignored: readonly unknown[] = []): ServerRow | undefined {
  return rowAt(address, ['claim'], ignored) as ServerRow | undefined;
}

/** Connects a socket to the server of this process that the route leads to. */
export function linkByRoute(
  socket: Socket,
  route: ClientRoute,
  options: Omit<LinkOptions, 'open'>,
): Socket {
  const openStream = (isSecureSocket: boolean) => {
    // After a refusal or a timeout the client would connect again and again, with nothing left to handle its errors.
    if (testFile.hasEnded) return null;
    const { acceptsAnyLogin, open, server } = follow(route, options.address);
    const isSecure = isSecureSocket && server.engine.listener.portFor(true) !== 0;
    return open?.() ?? new EngineStream(server.engine, null, { isSecure, acceptsAnyLogin, route });
  };
  return linkSocket(socket, { ...options, open: openStream });
}

/**
 * Redirects sockets to an address to a server, and guards the address.
 *
 * @param open - Connects to its REST API, if the sockets are to reach that.
 * @returns A function that ends the redirection. The address stays guarded.
 */
export function claimAddress(
  server: LocalServer,
  address: Address,
  open?: () => Socket,
): () => void {
  addressGuard.protect(address);
  return addRow({ kind: 'claim', address, owner: server, target: () => ({ server, open }) });
}

/**
 * Guards the valid addresses in the option `addresses`, before anything else is checked. A hook that cleans up after a
 * failed startup then cannot reach the real host. The server reports invalid addresses when it starts.
 */
export function guardAddresses(options: unknown): Address[] {
  const given = (options as { addresses?: unknown } | null | undefined)?.addresses ?? [];
  return [given].flat().flatMap((text) => {
    try {
      const address = readAddress(text as string);
      addressGuard.protect(address);
      return [address];
    } catch {
      return [];
    }
  });
}

/** An explicit release: the address leads to the network again, unless another server still claims it. */
export function leaveAddress(address: Address): void {
  const isOfServer = (row: Row) => row.kind === 'claim' && !(row as ServerRow).isReservation;
  if (!table.at(address).some(isOfServer)) releaseAddress(address);
}

/** Ends all claims of an address, and its guard. */
export function releaseAddress(address: Address): void {
  const all = table.at(address);
  table.delete((row) => row.kind === 'claim' && all.includes(row));
  addressGuard.release(address);
}
