/** A standalone server that a test, or the command of `valkey-ts exec`, has started. Elsewhere, these functions do nothing. */

import { hash } from 'node:crypto';
import { basename, join } from 'node:path';
import { makeFolders } from '../../persistence/disk.js';
import { copyFiles } from '../../persistence/system-disk.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { realPath } from '../../redirect/address.js';
import { inheritedRoutes } from '../../redirect/routes.js';
import { appendEvent, programsDirectory } from '../../redirect/run-directory.js';
import { announceServer } from '../../redirect/started-servers.js';
import { StartRefused } from '../../runtime/failures.js';
import { isThere } from '../../runtime/probes.js';
import { fileErrorText } from '../../runtime/strerror.js';
import { DATA_NAMES, filePath } from '../../server/config/file-path.js';
import { bindAddress } from '../../server/network/bind-addresses.js';
import type { Server } from '../../server/server.js';

/** Lets requests pass the guard. @returns A function to call when the sockets are open. */
export function announceToExec({
  context: { config },
  listener,
}: Server): ((hasHttp?: boolean) => void) | undefined {
  const started = inheritedRoutes().rules?.started;
  if (started === undefined) return undefined;
  const list = announceServer(started);
  const { unixsocket } = config.values;
  const paths = unixsocket === '' ? [] : [filePath(config.values, unixsocket)];
  const others = paths.map((path) => ({ host: realPath(path), port: 0 }));
  listener.onRebound = () => list([...listener.tcpSockets, ...others]);
  return (hasHttp) => {
    if (hasHttp)
      others.push({ host: bindAddress(config.values.httpBind).host, port: config.values.httpPort });
    listener.onRebound?.();
  };
}

/**
 * For a server without `dir`. Under `--programs`, it saves to a directory of the run, which begins as a copy of the data in the
 * working directory. A restart at the same port finds it again.
 *
 * @throws {StartRefused} When the files cannot be copied.
 */
export function useRunDirectory({ context: { config, disk, log } }: Server): void {
  const { directory: run, isUp } = inheritedRoutes().run ?? {};
  if (run === undefined || isUp || !isThere(programsDirectory(run))) return;
  const [dir, { clusterConfigFile, port, tlsPort, unixsocket }] = [
    config.path('dir'),
    config.values,
  ];
  const place = hash('sha256', `${dir}\0${port || tlsPort || unixsocket}`).slice(0, 16);
  const own = join(run, `data-${port || tlsPort}-${place}`);
  const hasNodesFile = basename(clusterConfigFile) === clusterConfigFile;
  const nodesFile = hasNodesFile ? [config.path('cluster-config-file')] : [];
  if (!hasNodesFile)
    config.override('cluster-config-file', byteString(filePath(config.values, clusterConfigFile)));
  const names = DATA_NAMES.map((name) => config.path(name));
  try {
    if (disk.stat(own) === null) {
      // An interrupted copy must not count as the data.
      const part = `${own}.part`;
      makeFolders(disk, part, { mode: 0o700 });
      copyFiles(dir, part, [...names, ...nodesFile.flatMap((name) => [name, `${name}.search`])]);
      disk.rename(part, own);
    }
  } catch (cause) {
    throw new StartRefused(`Can't copy the data to ${own}: ${fileErrorText(cause)}`, { cause });
  }
  config.moveData(own);
  log.notice(`Under exec --programs, the data is saved in ${own}. To keep it, pass --dir`);
}

/** After a failed startup, has `exec` say if it holds the port. Scripts often discard the server's log. */
export function explainTakenPort({ context: { config } }: Server): void {
  const { listening, ports, run } = inheritedRoutes();
  if (run === undefined) return;
  for (const port of [config.values.port, config.values.tlsPort].filter(Boolean)) {
    const isListed = listening?.includes(`localhost:${port}`);
    if (!isListed && !ports?.some(({ to }) => to === port)) continue;
    const names = Object.keys(process.env).filter((name) => process.env[name] === `${port}`);
    const variables = names.length > 0 ? ` ($${names.sort().join(', $')})` : '';
    const remedies = ['Use the running server', 'choose another port'];
    if (isListed) remedies.push('pass --no-listen to exec');
    else if (listening === undefined)
      remedies.push('pass --listen to exec, which then does not set its port variables');
    const text = `exec holds port ${port}${variables}, so the command cannot start a server there. ${remedies.join(', or ')}`;
    appendEvent(run.directory, { kind: 'warning', text });
  }
}
