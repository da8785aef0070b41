/**
 * The cluster bus: listens for other nodes, connects to them, and carries packets.
 *
 * Each node opens one connection to each other node. What they mean to the cluster, the user of the bus decides: it
 * knows each connection by a link of its own.
 */

import type net from 'node:net';
import { Header, LIGHT, packetName } from '../../cluster/format/packet-layout.js';
import { PacketReader } from '../../cluster/format/packet-reader.js';
import { PacketWriter } from '../../cluster/format/packet-writer.js';
import type { IdSet } from '../../cluster/node-table.js';
import type { NodePorts, Packet } from '../../cluster/packet.js';
import { keepAlive } from '../../runtime/keep-alive.js';
import type { Endpoint } from '../../runtime/listen.js';
import type { ServerContext } from '../context/context.js';
import { LinkSocket } from './link.js';
import { Traffic } from './traffic.js';

/** More than the largest PING. Only known nodes may send longer packets. */
const MAX_UNKNOWN_SENDER_BYTES = 8 * 1024 * 1024;
/** The full header, with the lengths of a channel and a message. */
const PUBLISH_START_BYTES = 2264;
const BACKLOG = 511;
const READ_BUFFER_BYTES = 64 * 1024;
const ANY_TYPE = -2;

/** A connection, as the cluster knows it. */
export interface BusLink {
  /** Whom it leads to; null for an inbound one until the other end says who it is. */
  readonly node: { readonly ip: string; readonly ports: NodePorts } | null;
}

/** The cluster, as far as it hears from the bus: all calls are work in the background. */
export interface BusUser<Link extends BusLink> {
  /** Another node has opened a connection. */
  accepted(): Link;
  /** A connection that `open` was asked for can be used. */
  connected(link: Link): void;
  /** A connection could not be opened, or broke. */
  closed(link: Link): void;
  /** @param packet - The bytes in it are valid only during the call. */
  received(link: Link, packet: Packet): void;
  /** See `PacketReader.read`. */
  healthyIds?(): IdSet;
}

export class Bus<Link extends BusLink> {
  sent = new Traffic();
  received = new Traffic();
  /** Set by DEBUG: packets of this `PacketType` are ignored. -1: none, -2: all. */
  dropFilter = -1;
  /** Set by DEBUG: whether a connection is closed on which an ignored packet comes. */
  closesOnDrop = false;
  /** How many connections were closed because too much waited there. */
  closedByLimit = 0;
  /** Links that were accepted, and links that were opened. */
  established = { inbound: 0, outbound: 0 };

  private readonly context: ServerContext;
  private readonly user: BusUser<Link>;
  private readonly reader: PacketReader;
  private readonly writer: PacketWriter;
  private readonly readBuffer = Buffer.allocUnsafeSlow(READ_BUFFER_BYTES);
  private readonly listeners: net.Server[] = [];
  private readonly sockets = new Map<Link, LinkSocket>();
  /** Inbound connections whose TLS handshake is under way. */
  private readonly handshakes = new Set<net.Socket>();
  /** The message last sent, and its bytes: it goes to many nodes. */
  private last: { readonly packet: Packet; readonly bytes: Buffer } | null = null;

  constructor(context: ServerContext, user: BusUser<Link>) {
    this.context = context;
    this.user = user;
    this.reader = new PacketReader(context.config.values);
    this.writer = new PacketWriter(context.config.values);
  }

  /**
   * Starts to listen for other nodes.
   *
   * @returns A server that does not listen when the address is in use.
   * @throws {Error} With the `code` of the system's error.
   */
  listen(address: Endpoint): net.Server {
    const { network } = this.context;
    const server = network.listen(address, BACKLOG, (socket) => this.accept(socket));
    this.listeners.push(server);
    return server;
  }

  private accept(socket: net.Socket): void {
    const { clusterNodeTimeout, tlsCluster } = this.context.config.values;
    keepAlive(socket, 2 * Math.floor(clusterNodeTimeout / 1000));
    if (!tlsCluster) {
      this.startInbound(socket);
      return;
    }
    this.handshakes.add(socket);
    this.context.network.secure(socket, {
      needsCertificate: true,
      done: (secure) => {
        this.handshakes.delete(socket);
        this.startInbound(secure);
      },
      failed: (reason) => {
        this.handshakes.delete(socket);
        this.context.log.verbose(`Error accepting cluster node connection: ${reason}`);
      },
    });
  }

  private startInbound(socket: net.Socket): void {
    const { remoteAddress, remotePort } = socket;
    this.context.log.verbose(
      `Accepting cluster node connection from ${remoteAddress}:${remotePort}`,
    );
    this.established.inbound++;
    this.attach(this.user.accepted(), socket).start(this.readBuffer);
  }

  /** Connects to the node of a link. `connected` or `closed` tells how it ended. */
  open(link: Link): void {
    const { ip = '', ports } = link.node ?? {};
    const address = { host: ip, port: ports?.bus ?? 0 };
    const isSecure = this.context.config.values.tlsCluster;
    const { background, network } = this.context;
    const socket = network.connect(address, isSecure, () =>
      background.run(() => {
        if (!this.sockets.has(link)) return;
        this.established.outbound++;
        opening.start(this.readBuffer);
        this.user.connected(link);
      }),
    );
    const opening = this.attach(link, socket);
  }

  private attach(link: Link, socket: net.Socket): LinkSocket {
    const { protoMaxBulkLen } = this.context.config.values;
    const owner = {
      run: (work: () => void) => this.context.background.run(work),
      maxBytes: () =>
        link.node === null ? MAX_UNKNOWN_SENDER_BYTES : PUBLISH_START_BYTES + 2 * protoMaxBulkLen,
      received: (bytes: Buffer) => this.receive(link, bytes),
      lost: (reason: string) => {
        this.context.log.debug(`A connection of the cluster bus is closed: ${reason}`);
        this.sockets.delete(link);
        this.user.closed(link);
      },
    };
    const attached = new LinkSocket(socket, owner);
    this.sockets.set(link, attached);
    return attached;
  }

  private receive(link: Link, bytes: Buffer): void {
    this.received.count(bytes);
    if (this.dropFilter !== -1 && this.drops(link, bytes)) return;
    const packet = this.reader.read(bytes, this.user.healthyIds?.());
    if (packet !== null) this.user.received(link, packet);
    else if (this.reader.refusal !== '') {
      const from = this.peerIp(link);
      this.context.log.warning(
        `Invalid packet on the cluster bus from ${from}: ${this.reader.refusal}`,
      );
      if (!this.reader.hasInvalidId) return;
      this.close(link);
      this.user.closed(link);
    }
  }

  private drops(link: Link, packet: Buffer): boolean {
    const type = packet.readUInt16BE(Header.type) & ~LIGHT;
    if (this.dropFilter !== type && this.dropFilter !== ANY_TYPE) return false;
    this.context.log.warning(
      `Dropping packet of type ${packetName(type)} that matches debug drop filter`,
    );
    if (this.closesOnDrop) {
      this.close(link);
      this.user.closed(link);
    }
    return true;
  }

  /** Closes a connection. Its user hears nothing more of it. */
  close(link: Link): void {
    this.sockets.get(link)?.close();
    this.sockets.delete(link);
  }

  send(link: Link, packet: Packet): void {
    const socket = this.sockets.get(link);
    if (socket === undefined) return;
    const isMessage = packet.type === 'publish' || packet.type === 'shardPublish';
    const bytes = isMessage ? this.bytesOf(packet) : this.writer.write(packet);
    this.sent.count(bytes);
    if (isMessage || packet.sender === null) socket.sendMessage(bytes);
    else socket.send(bytes);
  }

  /** Sends a light packet ahead of the messages that wait. */
  sendAhead(link: Link, packet: Packet): void {
    const bytes = this.writer.write(packet);
    this.sent.count(bytes);
    this.sockets.get(link)?.send(bytes);
  }

  private bytesOf(packet: Packet): Buffer {
    if (this.last?.packet !== packet) this.last = { packet, bytes: this.writer.write(packet) };
    return this.last.bytes;
  }

  /** The IP address of the other end of a connection; empty while it is not open. */
  peerIp(link: Link): string {
    return this.sockets.get(link)?.socket.remoteAddress ?? '';
  }

  /** The IP address of this end. */
  ownIp(link: Link): string {
    return this.sockets.get(link)?.socket.localAddress ?? '';
  }

  /** The size of a connection's send queue. */
  queueBytes(link: Link): number {
    return this.sockets.get(link)?.queueBytes ?? 0;
  }

  /** The size of the send queues of all connections. */
  get allQueueBytes(): number {
    let bytes = 0;
    for (const { queueBytes } of this.sockets.values()) bytes += queueBytes;
    return bytes;
  }

  /** Closes the connections whose queue takes up more than `cluster-link-sendbuf-limit`. To be called at each tick. */
  enforceSendBufferLimit(): void {
    const limit = this.context.config.values.clusterLinkSendbufLimit;
    if (limit === 0) return;
    for (const [link, { queueBytes }] of this.sockets) {
      if (queueBytes <= limit) continue;
      this.context.log.warning(
        `Freeing cluster link(${this.peerIp(link)}, used memory: ${queueBytes}) due to exceeding send buffer memory limit.`,
      );
      this.closedByLimit++;
      this.close(link);
      this.user.closed(link);
    }
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    this.sent = new Traffic();
    this.received = new Traffic();
    this.closedByLimit = 0;
    this.established = { inbound: 0, outbound: 0 };
  }

  /** Closes everything; the user hears nothing more. */
  stop(): void {
    for (const listener of this.listeners.splice(0)) listener.close();
    for (const socket of this.handshakes) socket.destroy();
    for (const link of [...this.sockets.keys()]) this.close(link);
  }
}
