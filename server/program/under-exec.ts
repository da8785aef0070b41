/** A standalone server that the command of `valkey-ts exec` has started. Elsewhere, these functions do nothing. */
import { filePath } from '../config/file-path.js';
import { realPath } from '../redirect/address.js';
import { runNamedIn } from '../redirect/node-options.js';
import { ROUTES_VARIABLE, type Routes } from '../redirect/routes.js';
import { appendEvent } from '../redirect/run-directory.js';
import { announceServer } from '../redirect/started-servers.js';
import type { Server } from '../server.js';

/** Lets requests pass the guard. @returns A function to call when the sockets are open. */
export function announceToExec({
  context: { config },
  listener,
}: Server): (() => void) | undefined {
  const run = runNamedIn(process.env.NODE_OPTIONS);
  if (run === undefined) return undefined;
  const list = announceServer(run);
  const { unixsocket } = config.values;
  const paths = unixsocket === '' ? [] : [filePath(config.values, unixsocket)];
  listener.onRebound = () =>
    list([...listener.tcpSockets, ...paths.map((path) => ({ host: realPath(path), port: 0 }))]);
  return listener.onRebound;
}

/** After a failed startup, has `exec` say if it holds the port. Scripts often discard the server's log. */
export function explainTakenPort({ context: { config } }: Server): void {
  const { listening, ports, run }: Partial<Routes> = JSON.parse(
    process.env[ROUTES_VARIABLE] || '{}',
  );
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
    appendEvent(run, { kind: 'warning', text });
  }
}
