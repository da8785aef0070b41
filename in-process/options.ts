/** The options of `createServer`, `createCluster` and `createSentinel`, and their checks. */

import type { ClusterOptions, SentinelOptions, ServerOptions } from '../api/index.js';
import { A_CLOCK_NAME, DATA_OPTIONS, TOPOLOGY_OPTIONS } from '../project/data-options.js';
import {
  A_FUNCTION,
  A_NUMBER,
  A_STRING,
  AN_ARRAY,
  AN_OBJECT,
  eitherOf,
  isPlainObject,
  type Requirements,
  TRUE_OR_FALSE,
  wholeNumber,
} from '../runtime/checks.js';
import type { Clock } from '../runtime/clock.js';
import { LocalNetwork } from './network/local-network.js';
import { ValkeyServer } from './valkey-server.js';

export const SERVER_OPTIONS: Requirements<ServerOptions> = {
  port: wholeNumber(0, 65_535),
  listen: TRUE_OR_FALSE,
  tls: TRUE_OR_FALSE,
  addresses: eitherOf(A_STRING, AN_ARRAY),
  clock: {
    what: 'system, manual, timers, skip, or a Clock',
    fits: (value) => A_CLOCK_NAME.fits(value) || isClock(value),
    type: 'string',
  },
  network: {
    what: 'the network of a server',
    fits: (value) => value instanceof LocalNetwork,
  },
  replicaOf: { what: 'a server', fits: (value) => value instanceof ValkeyServer },
  ...DATA_OPTIONS,
  rest: { ...eitherOf(TRUE_OR_FALSE, AN_OBJECT), isSecret: true },
  recordCommands: TRUE_OR_FALSE,
  onWarning: A_FUNCTION,
};

const { addresses, clock, config, data, emulate, recordCommands, seed, tls, users } =
  SERVER_OPTIONS;
const SHARED = { addresses, config, data, emulate, recordCommands, seed, tls, users };

export const CLUSTER_OPTIONS: Requirements<ClusterOptions> = {
  ...TOPOLOGY_OPTIONS,
  port: wholeNumber(1, 65_535),
  clock,
  modules: SERVER_OPTIONS.modules,
  ...SHARED,
};

export const SENTINEL_OPTIONS: Requirements<SentinelOptions> = {
  primaries: {
    what: 'a plain object of servers',
    fits: (value) =>
      isPlainObject(value) && Object.values(value).every(SERVER_OPTIONS.replicaOf.fits),
  },
  quorum: wholeNumber(1),
  downAfterMs: A_NUMBER,
  failoverTimeoutMs: wholeNumber(1),
  authUser: A_STRING,
  authPass: A_STRING,
  port: SERVER_OPTIONS.port,
  ...SHARED,
};

function isClock(value: unknown): boolean {
  const methods = ['now', 'refresh', 'nowMicros', 'elapsedMs', 'after', 'every'] as const;
  return methods.every((name) => typeof (value as Partial<Clock> | null)?.[name] === 'function');
}
