/** The program's server as a node of its cluster: before and after its data is loaded. */
import { basename, dirname } from 'node:path';
import type { DiskLock } from '../../persistence/disk.js';
import { StartRefused } from '../../runtime/failures.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { ServerCluster } from '../../server/cluster/cluster.js';
import { busPort } from '../../server/cluster/own-settings.js';
import { filePath } from '../../server/config/file-path.js';
import type { ServerContext } from '../../server/context/context.js';
import { knownBindAddresses, maySkip } from '../../server/network/bind-addresses.js';
import type { Listener } from '../../server/network/listener.js';

const HIGHEST_PORT = 65_535;

/**
 * Begins as a node, and listens for others at the addresses of the setting `bind`.
 *
 * @throws {StartRefused} When the port of the bus cannot be used.
 */
export function startCluster(
  context: ServerContext,
  cluster: ServerCluster,
  listener: Listener,
): void {
  const { values } = context.config;
  const clientPorts = () => ({ tcp: listener.portFor(false), tls: listener.portFor(true) });
  const port = busPort(values, clientPorts());
  if (port > HIGHEST_PORT) {
    throw new StartRefused(
      `The port of the cluster bus would be ${port}: use a lower port, or set cluster-port`,
    );
  }
  cluster.start(clientPorts);
  // The bus has no password, and a node that announces the loopback address has all its peers on this machine.
  const ownIp = values.clusterAnnounceIp || cluster.now.state.myself.ip;
  const isLocal = context.config.isShardNode && /^(127\.|::1$)/.test(ownIp);
  for (const address of knownBindAddresses(
    isLocal ? [ownIp] : values.bind,
    context.network.resolver,
  )) {
    const { host, text } = address;
    try {
      if (address.error !== undefined) throw address.error;
      if (cluster.bus.listen({ host, port }).listening) continue;
      throw Object.assign(new Error(), { code: 'EADDRINUSE' });
    } catch (error) {
      if (maySkip(address, error)) continue;
      const reason = systemErrorText(error);
      context.log.warning(`Could not listen for other nodes at ${text}:${port}: bind: ${reason}`);
      throw new StartRefused(`Failed listening on port ${port} (cluster), aborting.`);
    }
  }
}

/** Keeps other servers from using `nodes.conf`. @throws {StartRefused} When one already does. */
export function lockNodesFile({
  config: { values },
  dataLocks,
  log,
  shutdown,
}: ServerContext): void {
  const name = values.clusterConfigFile;
  const path = filePath(values, name);
  let lock: DiskLock | null;
  try {
    lock = dataLocks.lock(dirname(path), basename(path));
  } catch (error) {
    throw new StartRefused(`Could not lock ${name}: ${systemErrorText(error)}`);
  }
  if (lock === null) {
    log.warning(
      `The cluster configuration file ${name} is already used by a different Cluster node`,
    );
    throw new StartRefused(`Each node needs a file of its own: set cluster-config-file or dir`);
  }
  shutdown.cleanups.push(lock.release);
}
