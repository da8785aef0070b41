/** The class `Cluster` of ioredis, which reaches the nodes of `createCluster` without sockets. */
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
import { EngineSocket } from '../../in-process/connection/engine-socket.js';
import { DEFAULT_PORT, formatAddress } from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { nextTick } from '../../runtime/event-loop.js';
import { routeToNode, waitForCluster } from '../server-in-use.js';
import { rejectMockOptions } from './ioredis-mock.js';

type Stream = Awaited<ReturnType<AbstractConnector['connect']>>;

export const Cluster = class extends IORedisCluster {
  constructor(startupNodes: ClusterNode[], options: ClusterOptions = {}) {
    [options, options.redisOptions, startupNodes].flat().forEach(rejectMockOptions);
    const redisOptions = { ...options.redisOptions, Connector: NodeConnector };
    const all = { dnsLookup: lookUp, ...options, redisOptions };
    super(startupNodes, all as object);
  }
} as unknown as typeof IORedisCluster;
export type Cluster = IORedisCluster;

/** No name needs DNS, because each leads to a test server or is rejected. */
const lookUp: DNSLookupFunction = (host, done) => nextTick(() => done(null, host));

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
    const { outside } = addressGuard;
    if (outside && !addressGuard.find({ host, port }).row && !outside.isOwn({ host, port })) {
      const message = `refused a connection to ${formatAddress({ host, port })}: the drop-in's Cluster has no test cluster. Call useCluster(), or import the client itself to reach a real one`;
      const refuse = () => {
        throw outside.refusal({ host, port }, message);
      };
      return new EngineSocket({ host, port }, refuse, Promise.resolve()) as unknown as Stream;
    }
    // The cluster of the preset, of `exec` or of a parent process.
    const address = { host, port, ...(family !== undefined && { family }) };
    // ioredis has replaced the name of a profile with its options.
    return secure
      ? tls.connect({ ...address, ...(secure as tls.ConnectionOptions) })
      : net.connect(address);
  }
}
