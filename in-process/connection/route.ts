/** How a client that only knows an address finds its server. */
import type { Socket } from 'node:net';
import type { Address } from '../../redirect/address.js';
import { refusalOf } from '../../redirect/address-guard.js';
import type { Server } from '../../server/server.js';

/** A server of this process, as seen by clients that find it by an address. */
export interface LocalServer {
  readonly engine: Server;
  /** The error of a connection to this address; null when it is accepted. */
  refusalAt(address: Address): Error | null;
  /** Sets keys to plain values: see plain-values.ts. */
  load(data: Readonly<Record<string, unknown>>, options?: { readonly db?: number }): void;
}

export interface RouteTarget {
  readonly server: LocalServer;
  /** Opens the connection that the socket stands for. Default: one to the engine. */
  readonly open?: (() => Socket) | undefined;
  /** See `Authentication.acceptsAnyLogin`. */
  readonly acceptsAnyLogin?: boolean | undefined;
  /** Whether the server has no claim to the address, but is the one of the running suite. */
  readonly isDefault?: boolean;
}

/** Tells where a client's address leads now; undefined if nowhere. It is asked again when another suite begins. */
export type ClientRoute = () => RouteTarget | undefined;

/** @throws {Error} The error of a refused connection, or of a server that cannot be created. */
export function follow(route: ClientRoute, address: Address): RouteTarget {
  const destination = route();
  if (destination === undefined) throw refusalOf(address);
  const refusal = destination.server.refusalAt(address);
  if (refusal !== null) throw refusal;
  return destination;
}
