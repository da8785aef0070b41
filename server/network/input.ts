/**
 * From bytes to requests: what a client sends is parsed, and its requests are run one by one. Valkey:
 * processInputBuffer.
 *
 * Whole requests run straight from the read buffer. Only a request that is not whole, or has to wait, is copied to the
 * client's own buffer.
 */

import type { Request } from '../../protocol/request.js';
import { Parsed } from '../../protocol/request-parser.js';
import type { Clients } from '../clients/clients.js';
import type { ClientEviction } from '../clients/eviction.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import { ReplyMode } from '../clients/state/options.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { Executor } from '../execution/executor.js';
import type { Timing } from '../execution/timing.js';
import { Prefetcher } from './prefetch.js';
import type { RoundRobin } from './round-robin.js';

const MAX_SHOWN_BYTES = 128;

export interface InputParts {
  readonly commands: CommandTable;
  readonly clients: Clients;
  readonly clientEviction: Pick<ClientEviction, 'checkGrowthOf'>;
  readonly replies: Pick<Replies, 'closeAfter' | 'error' | 'limits'>;
  readonly executor: Pick<Executor, 'serve'> & { readonly timing: Pick<Timing, 'notePipeline'> };
}

export class Input {
  private readonly context: ServerContext;
  private readonly clients: Clients;
  private readonly clientEviction: InputParts['clientEviction'];
  private readonly replies: InputParts['replies'];
  private readonly executor: InputParts['executor'];
  private readonly roundRobin: RoundRobin;
  private readonly prefetcher: Prefetcher;

  constructor(context: ServerContext, parts: InputParts, roundRobin: RoundRobin) {
    this.context = context;
    this.clients = parts.clients;
    this.clientEviction = parts.clientEviction;
    this.replies = parts.replies;
    this.executor = parts.executor;
    this.roundRobin = roundRobin;
    this.prefetcher = new Prefetcher(context.keyspace, parts.commands);
  }

  /** Takes in bytes that a client sent: `bytes[start, end)`, which may be reused after the call. */
  receive(client: Client, bytes: Uint8Array, end: number, start = 0): void {
    this.count(client, end - start);
    if (client.closing || client.closed) return;
    const { input } = client;
    if (input.handler !== null) {
      return input.handler.receive(bytes.subarray(start, end), end - start);
    }
    if (input.end > 0) {
      const { memoryBytes } = input;
      input.append(bytes, start, end);
      if (this.isOverLimit(client) || input.awaitsTurn) return;
      if (input.memoryBytes > memoryBytes) this.clientEviction.checkGrowthOf(client);
      if (!client.closed) this.runPending(client);
      return;
    }
    input.parser.at = start;
    if (!this.runRequests(client, bytes, end)) input.keepRest(bytes, end);
    else if (!client.transaction?.isOpen) return;
    this.isOverLimit(client);
  }

  /** Runs a request that did not come as bytes, of a client that nothing holds back. */
  run(client: Client, request: Request, entry: CommandEntry | undefined): void {
    this.count(client, request.wireBytes);
    this.executor.serve(client, request, entry);
    if (this.clients.reply.pendingBytes > this.clients.replyBuffers.roomFor(client)) {
      this.replies.limits.check(client);
    }
  }

  /** Goes on with requests in the client's own buffer. */
  runPending(client: Client): void {
    const { input } = client;
    if (this.runRequests(client, input.bytes, input.end)) {
      if (input.clear()) this.prefetcher.forget();
    } else if (!input.awaitsTurn) {
      // Requests left for the next turn stay where they are: no more input is read before it.
      input.dropParsed();
    }
    // A request that was copied to a transaction or a wait must not also count by the buffer that it has left.
    if (client.transaction?.isOpen || client.waiting !== null) {
      if (input.releaseSpare()) this.prefetcher.forget();
    }
  }

  private count(client: Client, bytes: number): void {
    const { context } = this;
    const { stats } = client;
    stats.netInputBytes += bytes;
    stats.lastInteractionAtMs = context.steadyMs;
    if (client.slotSource !== null) context.stats.slotImportBytes += bytes;
    else if (client.isPrimary) context.stats.replicationInputBytes += bytes;
    else context.stats.netInputBytes += bytes;
    context.stats.readsProcessed++;
  }

  /** Runs whole requests in `bytes[parser.at, end)`, as many as a turn may have. False when bytes are left over. */
  private runRequests(client: Client, bytes: Uint8Array, end: number): boolean {
    const { executor, prefetcher, roundRobin } = this;
    const { reply, replyBuffers } = this.clients;
    const { input } = client;
    const { parser } = input;
    const roomBytes = replyBuffers.roomFor(client);
    const takesTurns = client.transport?.isSocket === true;
    if (takesTurns && !roundRobin.begin(client)) {
      return !parser.midRequest && leaveFrom(client, parser.at, end);
    }
    while (!client.blocked && !client.paused) {
      prefetcher.parse(client, bytes, end);
      if (prefetcher.count > 1) executor.timing.notePipeline();
      for (let i = 0; i < prefetcher.count; i++) {
        prefetcher.selectHash(i);
        executor.serve(client, prefetcher.request(i), prefetcher.entry(i));
        if (reply.pendingBytes > roomBytes) this.replies.limits.check(client);
        if (client.closing || client.closed || input.handler !== null) return true;
        // A held request is parsed again when it may run, and so is what follows.
        if (client.paused) return leaveFrom(client, prefetcher.startOf(i), end);
        if (client.blocked) return leaveFrom(client, prefetcher.endOf(i), end);
        if (!takesTurns || !roundRobin.endsWith(prefetcher.endOf(i) - prefetcher.startOf(i)))
          continue;
        if (prefetcher.endOf(i) < end) roundRobin.postpone(client);
        return leaveFrom(client, prefetcher.endOf(i), end);
      }
      if (prefetcher.outcome === Parsed.complete) continue;
      if (prefetcher.outcome === Parsed.invalid) {
        this.refuseBytes(client, bytes.subarray(parser.requestStart, end));
        return true;
      }
      if (parser.midRequest) prefetcher.keepUnfinished(client);
      return parser.at >= end && !parser.midRequest;
    }
    return leaveFrom(client, parser.at, end);
  }

  /** Replies with a protocol error, and closes the connection. */
  private refuseBytes(client: Client, bytes: Uint8Array): void {
    const { config, log, logsVerbose } = this.context;
    const { error, errorKind } = client.input.parser;
    // A client that wants no replies gets none, and stays connected.
    if (error && client.options.replyMode === ReplyMode.on) this.replies.error(client, error);
    if (logsVerbose || client.mustObey) {
      const seen = config.values.hideUserDataFromLog ? '*redacted*' : shownBytes(bytes);
      log[client.mustObey ? 'warning' : 'verbose'](
        `Protocol error (${errorKind}) from client: ${this.clients.describe(client)}. Query buffer: ${seen}`,
      );
    }
    this.replies.closeAfter(client);
  }

  /** Closes a client whose buffer and queued transaction are beyond `client-query-buffer-limit`. */
  private isOverLimit(client: Client): boolean {
    const { config, log, stats } = this.context;
    const bytes = client.input.end + (client.transaction?.queue.argumentBytes ?? 0);
    if (client.mustObey || client.closed || bytes <= config.values.clientQueryBufferLimit)
      return false;
    stats.queryBufferLimitDisconnections++;
    log.warning(
      `Closing client that reached max query buffer length: ${this.clients.describe(client)}`,
    );
    this.clients.closeNow(client);
    return true;
  }
}

/** Leaves the bytes from `start` on for later. True when there are none. */
function leaveFrom(client: Client, start: number, end: number): boolean {
  client.input.parser.rewind(start);
  return start >= end;
}

/** The beginning and end of what could not be parsed, as the log shows it. */
function shownBytes(bytes: Uint8Array): string {
  const printable = (part: Uint8Array) =>
    Buffer.from(part)
      .toString('latin1')
      .replace(/[^\x20-\x7e]/g, '.');
  if (bytes.length <= MAX_SHOWN_BYTES) return `'${printable(bytes)}'`;
  const half = MAX_SHOWN_BYTES / 2;
  const left = bytes.length - MAX_SHOWN_BYTES;
  return `'${printable(bytes.subarray(0, half))}' (... more ${left} bytes ...) '${printable(bytes.subarray(-half))}'`;
}
