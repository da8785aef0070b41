/** How fast are short values over TLS? One at a time, it runs a quarter of the requests. */

import { Authority } from '../tests/helpers/certificates.js';
import { compareWithReference, USUAL } from './compare.js';
import { rateCells } from './figures.js';
import { GET, type Load, runLoad, SET } from './load.js';
import type { BenchOptions } from './options.js';

export async function encrypted({
  figures,
  rounds,
  requests,
  summary,
}: BenchOptions): Promise<void> {
  const cleanups: (() => unknown)[] = [];
  const authority = new Authority({ teardown: (undo) => cleanups.push(undo) });
  const own = authority.issue('server', { isRsa: true });
  const client = authority.issue('client');
  const settings = (port: number) => [
    ...['--port', '0', '--tls-port', `${port}`, '--tls-ca-cert-file', authority.cert],
    ...['--tls-cert-file', own.cert, '--tls-key-file', own.key],
  ];
  const identity = ['--cert', client.cert, '--key', client.key];
  const connection = ['--tls', '--cacert', authority.cert, ...identity];
  const load = { ...USUAL, keys: 100_000, valueBytes: 32, connection };
  const filling: Load = {
    ...load,
    command: SET,
    pipeline: 16,
    sequential: true,
    requests: load.keys,
  };
  const prepare = (port: number) => runLoad(port, filling);
  const comparison = { ...load, rounds, summary, settings, prepare, command: GET };
  // Each round begins with the handshakes of all clients, so there have to be many requests.
  const single = await compareWithReference('GET over TLS, 32 bytes, one at a time', {
    ...comparison,
    pipeline: 1,
    requests: Math.ceil(requests / 4),
  });
  const pipelined = await compareWithReference('GET over TLS, 32 bytes, pipeline 16', {
    ...comparison,
    pipeline: 16,
    requests,
  });
  figures.set('commands', 'GET over TLS, one at a time', rateCells(single));
  figures.set('commands', 'GET over TLS, pipelines of 16', rateCells(pipelined));
  for (const undo of cleanups) undo();
}
