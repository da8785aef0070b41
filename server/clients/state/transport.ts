/** What connects a client to its peer: a socket, or code inside the process. */
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { ReplySink } from '../../../protocol/reply-buffer.js';
import type { Request } from '../../../protocol/request.js';
import type { CommandEntry } from '../../command-table/table.js';

export interface Transport extends ReplySink {
  /**
   * Bytes sent by the server that are not known to be accepted by the network. With TLS, a WebSocket or an I/O thread that
   * is confirmed only later, so the peer may have read some of them: more than 0 is no sign of a slow reader.
   */
  readonly unsentBytes: number;
  /** Only Node's sockets have this. It falls during a long write, which `unsentBytes` counts until its end. */
  readonly writeQueueBytes?: number;
  /** `ip:port`, or a path and `:0` for a Unix socket. */
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly fileDescriptor: number;
  /** Whether there is a network connection: false for a client inside the process. */
  readonly isSocket: boolean;
  readonly isUnixSocket: boolean;
  /** Whether the peer is a web page. */
  readonly isWebSocket?: boolean;
  /** Whether the requests come from the test API itself, as for `server.dump`. */
  readonly isInternal?: boolean;
  /** Only a request of the REST API has this: why it cannot carry a command. */
  refuseOverRest?(entry: CommandEntry | undefined, request: Request): Refusal | null;
  /** Only the console and the REST API have this: whether the login or token has stopped being valid. */
  readonly isWithdrawn?: boolean;
  /** Only a test's connection has this: see `Authentication.acceptsAnyLogin`. */
  readonly acceptsAnyLogin?: boolean | undefined;
  /** Only a test's connection and the console have this: the client has logged in with a password. */
  loggedIn?(name: string, password: string): void;
  /** Whether it is encrypted. */
  readonly isSecure: boolean;
  /** The peer's address without its port; empty for a Unix socket. */
  readonly remoteIp: string;
  /** The path of a Unix socket, else empty. */
  readonly socketPath: string;
  /** Sends what the network takes at once of `bytes[start, end)`. Returns how many bytes those are. */
  sendSome(bytes: Uint8Array, start: number, end: number): number;
  /** Turns TCP_NODELAY off, for `repl-disable-tcp-nodelay`: fewer packets, which arrive up to 40 ms later. */
  disableNoDelay(): void;
  /** Closes at once. Unsent bytes are lost. */
  destroy(): void;
  /** Closes when everything is sent. */
  end(): void;
  /** Runs requests that had to wait, e.g. for the end of CLIENT PAUSE. */
  resumeRequests(): void;
  /** Reads from the socket again: reading is paused when a client has used up its turn. */
  resumeReading(): void;
}
