/** Follows a connection to Postgres, to tell when the server has answered. */

/** A message begins with its type, and its length as four bytes. */
const HEADER_BYTES = 5;
/** The server ends its answer to each of these with `Z`: a simple query, Sync, and a function call. */
const REQUESTS = 'QSF';
/** A password belongs to the startup, and the data of COPY to its query. */
const CONTINUATIONS = 'pdcf';

/** Finds the types of the messages in one direction, however the bytes are divided. */
class Messages {
  private readonly header = Buffer.alloc(HEADER_BYTES);
  private filled = 0;
  private bodyBytes = 0;

  *typesIn(bytes: Buffer): Generator<string> {
    for (let at = 0; at < bytes.length;) {
      const skipped = Math.min(this.bodyBytes, bytes.length - at);
      const copied = bytes.copy(this.header, this.filled, at + skipped);
      this.bodyBytes -= skipped;
      this.filled += copied;
      at += skipped + copied;
      if (this.filled < HEADER_BYTES) return;
      this.filled = 0;
      this.bodyBytes = Math.max(0, this.header.readUInt32BE(1) - 4);
      yield String.fromCharCode(this.header[0] as number);
    }
  }
}

export class PostgresSession {
  /** Whether it may get notifications, which the answer on another connection does not wait for. */
  listens = false;
  /** The startup is the first. */
  private unanswered = 1;
  /** False after messages whose answer has no end mark, as those of a cursor. */
  private isSynced = true;
  private readonly sent = new Messages();
  private readonly received = new Messages();

  /** Whether these bytes are the startup message of the protocol's version 3. */
  static beginsWith(bytes: unknown): boolean {
    return (
      Buffer.isBuffer(bytes) &&
      bytes.length > 8 &&
      bytes.readUInt32BE(0) === bytes.length &&
      bytes.readUInt16BE(4) === 3
    );
  }

  get isAsking(): boolean {
    return this.unanswered > 0;
  }

  get isAnswered(): boolean {
    return !this.isAsking && this.isSynced;
  }

  wrote(bytes: Buffer): void {
    for (const type of this.sent.typesIn(bytes)) {
      if (REQUESTS.includes(type)) this.unanswered++;
      if (!CONTINUATIONS.includes(type)) this.isSynced = REQUESTS.includes(type);
      if (type === 'Q' || type === 'P')
        this.listens ||= /\blisten\b/i.test(bytes.toString('latin1'));
    }
  }

  read(bytes: Buffer): void {
    for (const type of this.received.typesIn(bytes))
      if (type === 'Z') this.unanswered = Math.max(0, this.unanswered - 1);
  }
}
