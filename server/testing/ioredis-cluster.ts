/** The class `Cluster` of ioredis, which reaches the nodes of `createCluster` without sockets. */
import dns from 'node:dns';
import net from 'node:net';
import tls from 'node:tls';
import {
  AbstractConnector,
  type ClusterNode,
  type ClusterOptions,
  type DNSLookupFunction,
  Cluster as IORedisCluster,
  type RedisOptions,
} from 'ioredis';
import { nextTick } from '../../datatypes/event-loop.js';
import { EngineSocket } from '../in-process/connection/engine-socket.js';
import { DEFAULT_PORT } from '../redirect/address.js';
import { warnOfMockOptions } from './ioredis-mock.js';
import { isOwnHost, routeToNode, waitForCluster } from './server-in-use.js';

type Stream = Awaited<ReturnType<AbstractConnector['connect']>>;

/**
 * The ioredis `Cluster` class. It connects to in-process nodes without sockets, except for subscriptions. Other
 * addresses go to the `useCluster` cluster if there is one, otherwise to the network.
 */
export const Cluster = class extends IORedisCluster {
  constructor(startupNodes: ClusterNode[], options: ClusterOptions = {}) {
    [options, options.redisOptions, startupNodes].flat().forEach(warnOfMockOptions);
    const redisOptions = { ...options.redisOptions, Connector: NodeConnector };
    const all = { dnsLookup: lookUp, ...options, redisOptions };
    super(startupNodes, all as object);
  }
} as unknown as typeof IORedisCluster;
export type Cluster = IORedisCluster;

/** Names that only this process knows stay as they are. */
const lookUp: DNSLookupFunction = (host, done) => {
  if (isOwnHost(host)) nextTick(() => done(null, host));
  else dns.lookup(host, done);
};

class NodeConnector extends AbstractConnector {
  private readonly options: RedisOptions;

  constructor(options: unknown) {
    const { disconnectTimeout = 0 } = options as RedisOptions;
    super(disconnectTimeout);
    this.options = options as RedisOptions;
  }

  /** Like ioredis, this creates the socket in the next tick, unless the client disconnects before that. */
  async connect(): Promise<Stream> {
    this.connecting = true;
    const { host = 'localhost', port = DEFAULT_PORT } = this.options;
    await waitForCluster({ host, port });
    return new Promise((resolve, reject) => {
      nextTick(() => {
        if (!this.connecting) return reject(new Error('Connection is closed.'));
        this.stream = this.open();
        resolve(this.stream);
      });
    });
  }

  private open(): Stream {
    const { family, host = 'localhost', port = DEFAULT_PORT, tls: secure } = this.options;
    const found = routeToNode({ host, port });
    if (found !== undefined) {
      return new EngineSocket({ host, port }, found.route, found.ready) as unknown as Stream;
    }
    const address = { host, port, ...(family !== undefined && { family }) };
    return secure ? tls.connect({ ...address, ...secure }) : net.connect(address);
  }
}
