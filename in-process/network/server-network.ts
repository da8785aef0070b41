/**
 * The network of one server in a test's process: the servers of its `LocalNetwork` reach each other in memory, and
 * everything else by the system. Clients always use the system. In memory, nothing is encrypted.
 */
import { EventEmitter } from 'node:events';
import net from 'node:net';
import type { TLSSocket } from 'node:tls';
import { connectError } from '../../redirect/connect-error.js';
import type { Replica } from '../../replication/replicas.js';
import type { Endpoint } from '../../runtime/listen.js';
import type { Network } from '../../server/context/network.js';
import type { Resolver } from '../../server/context/resolver.js';
import { SocketTransport } from '../../server/network/socket-transport.js';
import type { Server } from '../../server/server.js';
import type { Handshake } from '../../server/tls/acceptor.js';
import type { Tls } from '../../server/tls/tls.js';
import { rowAt } from '../connection/claimed-addresses.js';
import { noEffect } from '../connection/engine-connection.js';
import type { LocalNetwork } from './local-network.js';
import type { NetworkMember } from './member.js';
import { MemorySocket } from './memory-socket.js';

/** An address at which only the servers of the local network reach each other: the bus of a cluster. */
export interface MemoryAddress extends Endpoint {
  readonly isInMemory: true;
}

export class ServerNetwork implements Network {
  /** See `StartupPlan`. */
  refusalOfLink: ((address: Endpoint) => Error | undefined) | undefined;
  /** Whether the server has ever reached a server of another process. */
  private hasReachedOut = false;
  private readonly member: NetworkMember;
  private readonly local: LocalNetwork;
  private readonly system: Network;

  constructor(local: LocalNetwork, member: NetworkMember, system: Network) {
    this.local = local;
    this.system = system;
    this.member = member;
  }

  get tls(): Tls {
    return this.system.tls;
  }

  get resolver(): Resolver {
    return this.system.resolver;
  }

  /** On its own host in the local network, a server listens in memory only. */
  listen(
    address: Endpoint | MemoryAddress,
    backlog: number,
    accept: (accepted: net.Socket) => void,
  ): net.Server {
    const { host } = address;
    const server =
      host === this.member.ownHost || 'isInMemory' in address
        ? (new MemoryListener(address) as unknown as net.Server)
        : this.system.listen(address, backlog, accept);
    const { isSecure } = address as { readonly isSecure?: boolean };
    this.member.open({ host, isSecure, server, accept });
    return server;
  }

  secure(accepted: net.Socket, handshake: Handshake): void {
    if (accepted instanceof MemorySocket) handshake.done(accepted.resume() as unknown as TLSSocket);
    else this.system.secure(accepted, handshake);
  }

  connect(address: Endpoint, isSecure: boolean, opened: () => void): net.Socket {
    if (!this.local.carries(address, isSecure)) {
      const refusal = isInProcess(address) ? undefined : this.refusalAt(address);
      if (refusal !== undefined) return new net.Socket().destroy(refusal);
      const socket = this.system.connect(address, isSecure, () => {
        this.hasReachedOut ||= !isInProcess(address);
        opened();
      });
      return this.local.noteSystemLink(socket);
    }
    const socket = this.local.connect(this.member, address);
    return (socket as unknown as net.Socket).once('connect', opened);
  }

  /** A server that is down is no stranger. Whatever has the port of its bus, or its own port in a guarded run, is one. */
  private refusalAt(address: Endpoint): Error | undefined {
    const door = this.local.formerDoorAt(address);
    const isDown = door === 'bus' || (door !== undefined && this.refusalOfLink !== undefined);
    return isDown ? connectError('ECONNREFUSED', address) : this.refusalOfLink?.(address);
  }

  /** A server connects to each of its peers, except to its replicas. */
  hasOutsidePeers({ clients, replication }: Server): boolean {
    const isOutside = ({ clientId, replconf }: Replica): boolean => {
      const transport = clients.get(clientId)?.transport;
      if (!(transport instanceof SocketTransport) || this.local.isLink(transport.socket))
        return false;
      return !isInProcess({ host: transport.socket.remoteAddress ?? '', port: replconf.port });
    };
    return this.hasReachedOut || replication.replicas.all.some(isOutside);
  }
}

function isInProcess(address: Endpoint): boolean {
  return rowAt(address, ['claim', 'port']) !== undefined;
}

/** What `Network.listen` returns, without a socket of the system. */
class MemoryListener extends EventEmitter {
  readonly ref = noEffect;
  readonly unref = noEffect;
  listening = true;
  private readonly bound: Endpoint;

  constructor(bound: Endpoint) {
    super();
    this.bound = bound;
  }

  address(): { readonly address: string; readonly port: number; readonly family: string } | null {
    const { host, port } = this.bound;
    return this.listening ? { address: host, port, family: 'IPv4' } : null;
  }

  close(done?: () => void): this {
    this.listening = false;
    this.emit('close');
    done?.();
    return this;
  }
}
