/**
 * The RDB channel of a dual-channel sync (`dual-channel-replication-enabled`): a second connection that carries the
 * RDB, while the stream already arrives on the main channel. Valkey: dualChannelFullSyncWithPrimary.
 *
 * After REPLCONF and SYNC the primary sends `$ENDOFF`, with the RDB's position in the stream and this channel's client
 * ID.
 */

import type net from 'node:net';
import { encodeWords } from '../../../protocol/request-writer.js';
import {
  ANY_BACK_LENGTHS,
  authRequests,
  type ReplicaIdentity,
} from '../../../replication/handshake.js';
import type { ReplicationPosition } from '../../../replication/replication-ids.js';
import { LineInput } from '../line-input.js';

const MAX_LINE = 1024;

export interface RdbChannelEvents {
  /** `$ENDOFF` has arrived. @param client - The client ID of this channel on the primary. */
  began(position: ReplicationPosition, database: number, client: number): void;
  /** The line before the RDB, whose bytes go to `data`. Returns whether it is valid. */
  header(line: string): boolean;
  data(bytes: Buffer): void;
  /** Something came, if only an empty line. */
  heard(): void;
  /** The connection was closed, or the handshake has failed. */
  failed(reason: string): void;
}

export class RdbChannel {
  readonly socket: net.Socket;
  private readonly events: RdbChannelEvents;
  private readonly input = new LineInput();
  private step: 'replies' | 'header' | 'data' = 'replies';
  private repliesLeft = 0;

  /** @param connect - Opens the connection, and calls its argument when it can be used. */
  constructor(
    connect: (opened: () => void) => net.Socket,
    identity: ReplicaIdentity,
    events: RdbChannelEvents,
  ) {
    this.events = events;
    this.socket = connect(() => this.sendReplconf(identity));
    this.socket.on('data', (bytes: Buffer) => this.receive(bytes));
    this.socket.on('error', () => {});
    this.socket.on('close', () => events.failed('the connection was closed'));
  }

  close(): void {
    this.socket.removeAllListeners('close');
    this.socket.destroy();
  }

  private sendReplconf(identity: ReplicaIdentity): void {
    const { address, port, version } = identity;
    const requests = authRequests(identity);
    requests.push([
      'REPLCONF',
      'capa',
      'eof',
      'capa',
      ANY_BACK_LENGTHS,
      'rdb-only',
      '1',
      'rdb-channel',
      '1',
      'listening-port',
      `${port}`,
      'version',
      version,
      ...(address === '' ? [] : ['ip-address', address]),
    ]);
    this.repliesLeft = requests.length;
    this.socket.write(Buffer.concat(requests.map(encodeWords)));
  }

  private get isReadingData(): boolean {
    return this.step === 'data';
  }

  private receive(bytes: Buffer): void {
    this.events.heard();
    if (this.isReadingData) return this.events.data(bytes);
    this.input.add(bytes);
    while (!this.isReadingData) {
      const line = this.input.line();
      if (line === null) {
        if (this.input.size > MAX_LINE) this.events.failed('a line is too long');
        return;
      }
      if (line !== '' && !this.read(line)) return this.events.failed(line);
    }
    if (this.input.size > 0) this.events.data(this.input.take());
  }

  private read(line: string): boolean {
    if (this.repliesLeft > 0) {
      this.repliesLeft--;
      // A primary refuses SYNC from a client with pending output, so it follows the last reply.
      if (this.repliesLeft === 0) this.socket.write('SYNC\r\n');
      return line[0] === '+';
    }
    if (this.step === 'header') {
      this.step = 'data';
      return this.events.header(line);
    }
    const found = /^\$ENDOFF:(\d{1,15}) ([0-9a-z]{40}) (-?\d{1,9}) (\d{1,15})$/.exec(line);
    if (found === null) return false;
    const [offset, id = '', database, client] = found.slice(1);
    this.step = 'header';
    this.events.began(
      { id, offset: Number(offset) },
      Math.max(0, Number(database)),
      Number(client),
    );
    return true;
  }
}
