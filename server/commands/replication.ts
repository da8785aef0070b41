/** REPLICAOF and ROLE; SYNC, PSYNC and REPLCONF, which replicas and primaries send. */

import { isNodeIdText } from '../../cluster/format/texts.js';
import { command } from '../../datatypes/command/command.js';
import { NO_CLUSTER } from '../../protocol/refusals/cluster.js';
import {
  FAILOVER_IN_CLUSTER,
  REPLICAOF_IN_CLUSTER,
  unknownNode,
} from '../../protocol/refusals/cluster-commands.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  addressTooLong,
  FAILOVER_IN_PROGRESS,
  FAILOVER_OF_REPLICA,
  FAILOVER_TARGET_OFFLINE,
  FAILOVER_TARGET_UNKNOWN,
  FAILOVER_TIMEOUT,
  FAILOVER_WITHOUT_REPLICAS,
  FILTER_NEEDS_EOF,
  FORCE_NEEDS_TARGET_AND_TIMEOUT,
  INVALID_PRIMARY_HOST,
  INVALID_PRIMARY_PORT,
  LACKS_DATA,
  NO_FAILOVER,
  NO_FILTERS,
  NO_PRIMARY_LINK,
  NO_SYNC_IN_FAILOVER,
  NOT_FOR_REPLICAS,
  PENDING_OUTPUT,
  PSYNC_FAILOVER_ON_PRIMARY,
  PSYNC_FAILOVER_WRONG_ID,
  REPLICAOF_IN_FAILOVER,
  unknownFilter,
  unknownRdbChannel,
  unknownReplicaOption,
  unknownVersionFormat,
} from '../../protocol/refusals/replication.js';
import { block, integer, oneOf, text, word } from '../../protocol/spec.js';
import { lineWords } from '../../protocol/split-words.js';
import { ANY_BACK_LENGTHS, IS_OWN, RELAYS_REDIS } from '../../replication/handshake.js';
import type { Replconf } from '../../replication/replicas.js';
import { MAX_REPLY_BUFFER_BYTES } from '../clients/state/output.js';
import type { FailoverOptions } from '../replication/failover.js';
import type { ServerCall } from '../server.js';
import { readZeroOrOne } from './wait.js';

const OF_REPLICAS = {
  group: 'server',
  flags: ['admin', 'no_async_loading', 'no_multi', 'noscript', 'stale'],
} as const;
const MAX_PORT = 65_535;
const MAX_ADDRESS = 255;

/**
 * Whether SYNC or PSYNC is to be served: a client that is a replica already is ignored.
 *
 * @throws {Refusal} When it cannot be, e.g. because a reply is pending: the RDB must come first.
 */
function checkMaySync({ client, reply, server }: ServerCall): boolean {
  if (client.isReplica) return false;
  if (server.failover.state !== 'no-failover') throw NO_SYNC_IN_FAILOVER;
  if (!server.primaryLink.isUp) throw NO_PRIMARY_LINK;
  // The replica may have read a reply of its handshake that TLS or an I/O thread has not confirmed yet.
  const isBackedUp = (client.transport?.unsentBytes ?? 0) > MAX_REPLY_BUFFER_BYTES;
  if (reply.pendingBytes > 0 || isBackedUp) throw PENDING_OUTPUT;
  const { parts, capaEof } = server.replication.replconfOf(client);
  // The RDB file, which other replicas would get, has all data.
  if (parts !== 'all' && !capaEof) throw FILTER_NEEDS_EOF;
  server.context.log.notice(
    `Replica ${server.replication.nameOf(client)} asks for synchronization`,
  );
  return true;
}

const psync = command(
  {
    ...OF_REPLICAS,
    name: 'psync',
    since: '2.8.0',
    arity: -3,
    args: [text('replicationid'), integer('offset')],
    complexity: '',
    summary:
      'Starts replication with a partial resync, or a full sync if the backlog does not allow one.',
  },
  (call: ServerCall) => {
    if (call.argc > 3 && call.is(3, 'failover') && !call.client.isReplica)
      handlePsyncFailover(call);
    if (!checkMaySync(call)) return;
    const from = readPsyncOffset(call);
    const answer = call.server.replication.handlePsync(
      call.client,
      call.text(1).toLowerCase(),
      from,
    );
    if (answer !== null) call.reply.simple(answer);
  },
);

/** Reads the offset of PSYNC: that of the first byte that the replica lacks. */
function readPsyncOffset(call: ServerCall): number {
  try {
    return call.int(2);
  } catch (error) {
    const name = call.server.replication.nameOf(call.client);
    call.server.context.log.warning(
      `Replica ${name} asks for synchronization but with a wrong offset`,
    );
    throw error;
  }
}

/** PSYNC FAILOVER: the primary promotes this replica. */
function handlePsyncFailover(call: ServerCall): void {
  const { client, server } = call;
  const { context, primaryLink, replication } = server;
  context.log.notice(`Failover request received for replid ${call.text(1)}.`);
  if (!context.isReplica) throw PSYNC_FAILOVER_ON_PRIMARY;
  if (call.text(1).toLowerCase() !== replication.ids.id) throw PSYNC_FAILOVER_WRONG_ID;
  primaryLink.promote();
  const who = server.clients.identify(client);
  context.log.notice(`PRIMARY MODE enabled (failover request from '${who}')`);
}

const sync = command(
  {
    ...OF_REPLICAS,
    name: 'sync',
    since: '1.0.0',
    arity: 1,
    complexity: '',
    summary: 'Starts replication with a full sync.',
  },
  (call: ServerCall) => {
    if (checkMaySync(call)) call.server.replication.startFullSync(call.client, true);
  },
);

type ReplconfReader = (call: ServerCall, i: number, replconf: Replconf) => void;

const REPLCONF_OPTIONS: ReadonlyMap<string, ReplconfReader> = new Map<string, ReplconfReader>([
  [
    'listening-port',
    (call, i, replconf) => {
      replconf.port = call.int(i);
    },
  ],
  [
    'ip-address',
    (call, i, replconf) => {
      const address = call.text(i);
      if (address.length > MAX_ADDRESS) throw addressTooLong(address.length);
      replconf.address = address;
    },
  ],
  [
    'capa',
    (call, i, replconf) => {
      // Unknown capabilities are ignored, as newer replicas announce more.
      if (call.is(i, 'eof')) replconf.capaEof = true;
      else if (call.is(i, 'psync2')) replconf.capaPsync2 = true;
      else if (call.is(i, ANY_BACK_LENGTHS)) replconf.capaAnyBackLengths = true;
      else if (call.is(i, 'dual-channel')) replconf.capaDualChannel = true;
      else if (call.is(i, 'skip-rdb-checksum')) {
        replconf.capaSkipRdbChecksum = call.client.transport?.isSecure === true;
      }
    },
  ],
  [
    'version',
    (call, i, replconf) => {
      const numbers = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/.exec(call.text(i));
      if (numbers === null) throw unknownVersionFormat(call.text(i));
      const [major, minor, patch] = numbers.slice(1).map(Number) as [number, number, number];
      if (Math.max(major, minor, patch) > 0xff) throw unknownVersionFormat(call.text(i));
      replconf.version = (major << 16) | (minor << 8) | patch;
    },
  ],
  [
    'rdb-channel',
    (call, i, replconf) => {
      replconf.isRdbChannel = readZeroOrOne(call, i) === 1;
    },
  ],
  [
    'set-rdb-client-id',
    (call, i, replconf) => {
      const id = call.int(i);
      if (!call.server.replication.psyncWaits.has(id)) throw unknownRdbChannel(id);
      replconf.rdbClientId = id;
    },
  ],
  [
    'set-cluster-node-id',
    (call, i, replconf) => {
      const { cluster } = call.server;
      const id = call.text(i);
      if (cluster === null) throw NO_CLUSTER;
      // Kept despite the error: a new replica may connect before its handshake on the cluster bus is over.
      if (isNodeIdText(id)) replconf.nodeId = id;
      if (cluster.state.nodes.get(id) === undefined) throw unknownNode(id);
    },
  ],
  [
    'rdb-only',
    (call, i, replconf) => {
      replconf.isRdbOnly = readZeroOrOne(call, i) === 1;
    },
  ],
  [
    'rdb-filter-only',
    (call, i, replconf) => {
      const filters = lineWords(call.text(i));
      if (filters === null) throw NO_FILTERS;
      replconf.parts = 'none';
      for (const filter of filters) {
        if (filter.toLowerCase() !== 'functions') throw unknownFilter(filter);
        replconf.parts = 'functions';
      }
    },
  ],
]);

const replconf = command(
  {
    name: 'replconf',
    group: 'server',
    since: '3.0.0',
    arity: -1,
    flags: ['admin', 'allow_busy', 'loading', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Announces the capabilities of a replica, or acknowledges its offset.',
    internal: true,
  },
  (call: ServerCall) => {
    const { client, server } = call;
    if (call.argc % 2 === 0) throw SYNTAX_ERROR;
    for (let i = 1; i < call.argc; i += 2) {
      // An acknowledgement has no reply.
      if (call.is(i, 'ack')) return acknowledge(call, i + 1);
      if (call.is(i, 'getack')) {
        if (client.isPrimary) server.primaryStream.acknowledgeSoon();
        return;
      }
      const read = REPLCONF_OPTIONS.get(call.word(i));
      if (read === undefined) throw unknownReplicaOption(call.text(i));
      read(call, i + 1, server.replication.replconfOf(client));
    }
    // Only our own replicas have that capability.
    const isTold =
      call.argc === 3 &&
      call.is(1, 'version') &&
      server.replication.replconfOf(client).capaAnyBackLengths;
    if (isTold) call.reply.simple(server.context.emulation.followsRedis ? RELAYS_REDIS : IS_OWN);
    else call.reply.ok();
  },
);

/** Reads `offset [FACK synced]` from argument `i` on. */
function acknowledge(call: ServerCall, i: number): void {
  const { client, server } = call;
  if (!client.isReplica) return;
  const synced = i + 2 < call.argc && call.is(i + 1, 'fack') ? call.int(i + 2) : -1;
  const nowMs = server.context.peerClock.elapsedMs();
  server.replication.replicas.acknowledged(client.id, call.int(i), synced, nowMs);
  server.blockedClients.acknowledged();
}

const role = command(
  {
    name: 'role',
    group: 'server',
    since: '2.8.12',
    arity: 1,
    flags: ['fast', 'loading', 'noscript', 'stale'],
    acl: ['admin', 'dangerous'],
    complexity: 'O(1)',
    summary: 'Reports whether the server is a primary or a replica, and its replication state.',
  },
  ({ reply, server }: ServerCall) => {
    const { primaryLink, replication } = server;
    const { address, state } = primaryLink.handshake;
    if (address !== null) {
      reply.array(5);
      reply.text('slave');
      reply.text(address.host);
      reply.integer(address.port);
      reply.text(state);
      reply.integer(state === 'connected' ? replication.offset : -1);
      return;
    }
    const online = replication.replicas.all.filter(({ state }) => state === 'online');
    reply.array(3);
    reply.text('master');
    reply.integer(replication.offset);
    reply.array(online.length);
    for (const replica of online) {
      const { address, port } = replication.addressOf(replica);
      reply.array(3);
      reply.text(address);
      reply.text(`${port}`);
      reply.text(`${replica.ackOffset}`);
    }
  },
);

/** REPLICAOF and its old name. */
function replicaofAs(name: string, since: string, replaced: object = {}) {
  return command(
    {
      name,
      group: 'server',
      since,
      arity: 3,
      flags: ['admin', 'no_async_loading', 'noscript', 'stale'],
      args: [
        oneOf('args', [
          block('host-port', [text('host'), integer('port')]),
          block('no-one', [word('NO'), word('ONE')]),
        ]),
      ],
      complexity: 'O(1)',
      summary: 'Starts replicating from another server. NO ONE makes this server a primary again.',
      ...replaced,
    },
    runReplicaof,
  );
}

const replicaof = replicaofAs('replicaof', '5.0.0');
const slaveof = replicaofAs('slaveof', '1.0.0', {
  deprecatedSince: '5.0.0',
  replacedBy: '`REPLICAOF`',
});

/** The name that Sentinels give their connections. */
const SENTINEL_CLIENT = /^sentinel-[0-9a-f]{8}-cmd$/;

function runReplicaof(call: ServerCall): void {
  const { client, reply, server } = call;
  const { context, primaryLink } = server;
  if (server.cluster !== null) throw REPLICAOF_IN_CLUSTER;
  if (server.failover.state !== 'no-failover') throw REPLICAOF_IN_FAILOVER;
  const who = server.clients.identify(client);
  if (call.is(1, 'no') && call.is(2, 'one')) {
    if (context.isReplica) {
      // A Sentinel chooses by an INFO that may be seconds old.
      if (SENTINEL_CLIENT.test(client.identity.name) && server.missingData.isUnfit)
        throw LACKS_DATA;
      primaryLink.promote();
      context.log.notice(`PRIMARY MODE enabled (user request from '${who}')`);
    }
    return reply.ok();
  }
  if (client.isReplica) throw NOT_FOR_REPLICAS;
  const host = call.text(1);
  if (!/^[^\0- ]+$/.test(host)) throw INVALID_PRIMARY_HOST;
  const port = call.int(2, INVALID_PRIMARY_PORT);
  if (port < 0 || port > MAX_PORT) throw INVALID_PRIMARY_PORT;
  const { address } = primaryLink.handshake;
  if (address?.host.toLowerCase() === host.toLowerCase() && address.port === port) {
    context.log.notice(
      'REPLICAOF would result into synchronization with the primary we are already connected with. No operation performed.',
    );
    return reply.simple('OK Already connected to specified master');
  }
  primaryLink.setPrimary({ host, port });
  context.log.notice(`REPLICAOF ${host}:${port} enabled (user request from '${who}')`);
  reply.ok();
}

const failover = command(
  {
    name: 'failover',
    group: 'server',
    since: '6.2.0',
    arity: -1,
    flags: ['admin', 'noscript', 'stale'],
    args: [
      block('target', [text('host'), integer('port'), word('FORCE', { optional: true })], {
        token: 'TO',
        optional: true,
      }),
      word('ABORT', { optional: true }),
      integer('milliseconds', { token: 'TIMEOUT', optional: true }),
    ],
    complexity: 'O(1)',
    summary: 'Starts a coordinated failover to a replica.',
  },
  (call: ServerCall) => {
    const { cluster, failover, replication } = call.server;
    if (cluster !== null) throw FAILOVER_IN_CLUSTER;
    if (call.argc === 2 && call.is(1, 'abort')) {
      if (failover.state === 'no-failover') throw NO_FAILOVER;
      failover.abort('Failover manually aborted');
      return call.reply.ok();
    }
    const options = readFailover(call);
    const { isForced, target, timeoutMs } = options;
    if (failover.state !== 'no-failover') throw FAILOVER_IN_PROGRESS;
    if (call.server.context.isReplica) throw FAILOVER_OF_REPLICA;
    if (replication.replicas.all.length === 0) throw FAILOVER_WITHOUT_REPLICAS;
    if (isForced && (timeoutMs === 0 || target === null)) throw FORCE_NEEDS_TARGET_AND_TIMEOUT;
    if (target !== null) {
      const replica = failover.replicaAt(target);
      if (replica === undefined) throw FAILOVER_TARGET_UNKNOWN;
      if (replica.state !== 'online') throw FAILOVER_TARGET_OFFLINE;
    }
    failover.begin(options);
    call.reply.ok();
  },
);

function readFailover(call: ServerCall): FailoverOptions {
  let target: FailoverOptions['target'] = null;
  let timeoutMs = 0;
  let isForced = false;
  for (let i = 1; i < call.argc; i++) {
    const argsLeft = call.argc - 1 - i;
    if (call.is(i, 'timeout') && argsLeft >= 1 && timeoutMs === 0) {
      timeoutMs = call.int(++i);
      if (timeoutMs <= 0) throw FAILOVER_TIMEOUT;
    } else if (call.is(i, 'to') && argsLeft >= 2 && target === null) {
      target = { host: call.text(i + 1), port: call.int(i + 2) };
      i += 2;
    } else if (call.is(i, 'force') && !isForced) isForced = true;
    else throw SYNTAX_ERROR;
  }
  return { target, timeoutMs, isForced };
}

export const REPLICATION_COMMANDS = [failover, replicaof, slaveof, psync, sync, replconf, role];
