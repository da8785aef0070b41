/** Observes what a client's requests and replies alone do not show. Only the recorder of reports sets one. */
import type { Call } from '../../datatypes/command/call.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { Request } from '../../protocol/request.js';
import type { CommandEntry } from '../command-table/table.js';
import type { Client } from './state/client.js';

/** Arguments are valid only during the call. */
export interface Tracer {
  /** A command is about to run, also one of a transaction or script. `performed` follows. */
  performs(call: Call, client: Client, entry: CommandEntry): void;
  performed(client: Client): void;
  /**
   * The client's latest request has an error, of the kind that INFO errorstats counts.
   *
   * @param request - The command that has failed, if it is known. It may be one that EXEC runs.
   */
  failed(client: Client, error: Refusal, request?: Request): void;
  /** The client's latest request, which was blocked, has got its reply. */
  unblocked(client: Client): void;
  /** @param client - The script's own, whose `origin` is the caller. @param reply - In RESP. */
  scriptCalled(client: Client, request: Request, reply: Uint8Array): void;
  /** The client gets a push message, though perhaps only after the reply to its running command. */
  pushed(client: Client, message: Uint8Array): void;
  /** The next `length` bytes of the client's output are push messages. */
  writesPushes(client: Client, length: number): void;
}
