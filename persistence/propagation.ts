/**
 * Propagates commands to the AOF and to replicas: the requests that changed data, or others in their place.
 *
 * All requests of an execution unit (a command, a transaction, a script) are collected in RESP and written to the
 * sinks when the unit ends. Several requests of one unit are wrapped in MULTI and EXEC, so that a reader runs all of
 * them or none. A long unit is written in parts within the same MULTI and EXEC.
 *
 * When there is no memory for a part of a unit, no sink gets any of the unit.
 */
import { ownText } from '../protocol/bytes/byte-views.js';
import { GrowingBytes } from '../protocol/bytes/growing-bytes.js';
import type { Request } from '../protocol/request.js';
import type { Words } from '../protocol/words.js';

/** Destinations of a request, as bits. */
export const Destination = { appendOnlyFile: 1, replicas: 2, all: 3 } as const;

/** Receives propagated requests: the AOF or the replicas. */
export interface PropagationSink {
  /** One of `Destination`: what the sink stands for. */
  readonly destination: number;
  /**
   * Receives `bytes[start, end)`: one or several requests in RESP for the same database. The bytes are valid only
   * during the call.
   *
   * @param database - The database they are for; -1 for MULTI and EXEC, which need none.
   */
  write(database: number, bytes: Uint8Array, start: number, end: number): void;
  /** Drops everything received since the last MULTI: the rest of the unit is lost. A sink that cannot is closed. */
  discardTransaction?(): void;
}

/** A queued request: `buffer.bytes[start, end)`. */
interface QueuedRequest {
  database: number;
  destinations: number;
  start: number;
  end: number;
}

const MULTI = ownText('*1\r\n$5\r\nMULTI\r\n');
const EXEC = ownText('*1\r\n$4\r\nEXEC\r\n');
const SMALLEST_BUFFER_BYTES = 4096;
/** With this many bytes or requests queued, they are written before the unit ends. */
const LONG_COUNT = 16_384;
const LONG_BYTES = 16 * 1024 * 1024;
const STAR = 0x2a;
const DOLLAR = 0x24;
const CR = 0x0d;
const LF = 0x0a;
const LINE_END_BYTES = 2;

export class Propagation {
  /** How many requests were propagated or queued so far. */
  totalCount = 0;

  private readonly sinks: PropagationSink[] = [];
  /** The destinations of all sinks, as bits. */
  private wantedDestinations = 0;
  private readonly buffer = new GrowingBytes(SMALLEST_BUFFER_BYTES);
  private readonly queued: QueuedRequest[] = [];
  private count = 0;
  /** Sinks that got MULTI and a first part of the unit, and still need EXEC. */
  private readonly inTransaction = new Set<PropagationSink>();
  /** Whether a part of this unit was lost, so that the rest is not propagated either. */
  private isLost = false;

  /** Whether `propagatePending` must be called at the end of the unit. */
  get isPending(): boolean {
    return this.count > 0 || this.inTransaction.size > 0 || this.isLost;
  }

  /** Whether there is any sink. */
  get hasSinks(): boolean {
    return this.sinks.length > 0;
  }

  add(sink: PropagationSink): void {
    this.sinks.push(sink);
    this.wantedDestinations |= sink.destination;
  }

  remove(sink: PropagationSink): void {
    const at = this.sinks.indexOf(sink);
    if (at !== -1) this.sinks.splice(at, 1);
    this.inTransaction.delete(sink);
    this.wantedDestinations = this.sinks.reduce((bits, one) => bits | one.destination, 0);
  }

  /** Queues a request as the client sent it. */
  queue(database: number, request: Request, destinations: number = Destination.all): void {
    if ((destinations & this.wantedDestinations) === 0 || this.isLost) return;
    if (this.buffer.used >= LONG_BYTES || this.count >= LONG_COUNT) this.writePart();
    const { argc, bytes, starts, ends, wireStart } = request;
    const { buffer } = this;
    const start = buffer.used;
    if (wireStart >= 0) {
      buffer.copy(bytes, wireStart, (ends[argc - 1] as number) + LINE_END_BYTES);
      return this.endRequest(database, destinations, start);
    }
    this.writeHeader(STAR, argc);
    for (let i = 0; i < argc; i++) {
      const from = starts[i] as number;
      const to = ends[i] as number;
      this.writeHeader(DOLLAR, to - from);
      buffer.copy(bytes, from, to);
      this.endLine();
    }
    this.endRequest(database, destinations, start);
  }

  /** Propagates the only request of a unit, as the client sent it: without a copy, unless the request was changed. */
  propagateAlone(database: number, request: Request, destinations: number): void {
    const { argc, bytes, ends, wireStart } = request;
    if (wireStart < 0) {
      this.queue(database, request, destinations);
      this.propagatePending();
      return;
    }
    const end = (ends[argc - 1] as number) + LINE_END_BYTES;
    this.totalCount++;
    for (const sink of this.sinks) {
      if ((destinations & sink.destination) !== 0) sink.write(database, bytes, wireStart, end);
    }
  }

  /** Queues a request made by the server. Strings are Latin-1. */
  queueWords(database: number, words: Words, destinations: number = Destination.all): void {
    if ((destinations & this.wantedDestinations) === 0 || this.isLost) return;
    if (this.buffer.used >= LONG_BYTES || this.count >= LONG_COUNT) this.writePart();
    const { buffer } = this;
    const start = buffer.used;
    this.writeHeader(STAR, words.length);
    for (const word of words) {
      this.writeHeader(DOLLAR, word.length);
      if (typeof word === 'string') buffer.text(word);
      else buffer.copy(word, 0, word.length);
      this.endLine();
    }
    this.endRequest(database, destinations, start);
  }

  /** Writes all queued requests to the sinks, at the end of the unit. */
  propagatePending(): void {
    const { count } = this;
    this.count = 0;
    for (const sink of this.sinks) this.writeTo(sink, count, true);
    this.buffer.empty();
    this.isLost = false;
  }

  /**
   * Drops the whole unit, after a part of it could not be queued or written. The rest is ignored until
   * `propagatePending`.
   */
  discardUnit(): void {
    this.isLost = true;
    this.count = 0;
    this.buffer.empty();
    for (const sink of this.inTransaction) sink.discardTransaction?.();
    this.inTransaction.clear();
  }

  /** Writes the queued requests before the unit ends. */
  private writePart(): void {
    for (const sink of this.sinks) this.writeTo(sink, this.count, false);
    this.count = 0;
    this.buffer.empty();
  }

  private writeTo(sink: PropagationSink, count: number, isEnd: boolean): void {
    const { inTransaction, queued, buffer } = this;
    let matching = 0;
    for (let i = 0; i < count; i++) {
      if (((queued[i] as QueuedRequest).destinations & sink.destination) !== 0) matching++;
    }
    const isPart = inTransaction.size > 0 && inTransaction.has(sink);
    const isGroup = isPart || matching > (isEnd ? 1 : 0);
    if (isGroup && !isPart) {
      sink.write(-1, MULTI, 0, MULTI.length);
      inTransaction.add(sink);
    }
    for (let i = 0; i < count; i++) {
      const { database, destinations, start, end } = queued[i] as QueuedRequest;
      if ((destinations & sink.destination) !== 0) sink.write(database, buffer.bytes, start, end);
    }
    if (!isGroup || !isEnd) return;
    sink.write(-1, EXEC, 0, EXEC.length);
    inTransaction.delete(sink);
  }

  private endRequest(database: number, destinations: number, start: number): void {
    const one = this.queued[this.count];
    const end = this.buffer.used;
    if (one === undefined) {
      this.queued.push({ database, destinations, start, end });
    } else {
      one.database = database;
      one.destinations = destinations;
      one.start = start;
      one.end = end;
    }
    this.count++;
    this.totalCount++;
  }

  private writeHeader(kind: number, count: number): void {
    this.buffer.byte(kind);
    this.buffer.integer(count);
    this.endLine();
  }

  private endLine(): void {
    this.buffer.byte(CR);
    this.buffer.byte(LF);
  }
}
