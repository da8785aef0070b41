/** SENTINEL MONITOR, REMOVE, RESET and FAILOVER: change which primaries are monitored, and where they are. */
import { command } from '../../../datatypes/command/command.js';
import { globMatch } from '../../../protocol/bytes/glob.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import {
  FAILOVER_RUNNING,
  FAILOVER_UNSUPPORTED,
  FILE_NOT_SAVED,
  INVALID_PORT,
  INVALID_QUORUM,
  NO_GOOD_REPLICA,
  notMonitored,
  QUORUM_TOO_LOW,
  UNKNOWN_FAILOVER_OPTION,
  UNKNOWN_HOST,
} from '../../../protocol/refusals/sentinel.js';
import { integer, pattern, text, word } from '../../../protocol/spec.js';
import type { SentinelFailoverRefusal } from '../../../replication/sentinel/sentinel.js';
import { PEER_BYTES } from '../../keyspace/heap-owner.js';
import type { ServerCall } from '../../server.js';
import { afterLookup } from '../after-lookup.js';
import {
  ADMIN,
  PRIMARY_NAME,
  primaryNamed,
  refuseControlCharacters,
  saveAndReply,
  serviceOf,
} from './shared.js';

export const monitor = command(
  {
    ...ADMIN,
    name: 'sentinel|monitor',
    arity: 6,
    args: [text('name'), text('ip'), integer('port'), integer('quorum')],
    summary: 'Starts monitoring a primary.',
  },
  (call: ServerCall) => {
    refuseControlCharacters(call, 2, 'SENTINEL MONITOR');
    const quorum = call.int(5, INVALID_QUORUM);
    const port = call.int(4, INVALID_PORT);
    if (quorum <= 0) throw QUORUM_TOO_LOW;
    const [name, host] = [call.text(2), call.text(3)];
    call.heap.retain(PEER_BYTES + call.request.spanBytes);
    const service = serviceOf(call);
    const ip = service.resolve(host);
    if (ip === undefined) throw UNKNOWN_HOST;
    const begin = (found: string): void => {
      if (found === '') throw UNKNOWN_HOST;
      const reason = service.sentinel.monitor(name, host, port, quorum);
      if (reason !== undefined) throw notMonitored(reason);
      if (!service.save()) throw FILE_NOT_SAVED;
    };
    if (ip === '') return afterLookup(call, service.names.resolve(host), begin);
    begin(ip);
    call.reply.ok();
  },
);

export const remove = command(
  {
    ...ADMIN,
    name: 'sentinel|remove',
    arity: 3,
    args: [PRIMARY_NAME],
    summary: 'Stops monitoring a primary.',
  },
  (call: ServerCall) => {
    serviceOf(call).sentinel.remove(primaryNamed(call, 2));
    saveAndReply(call);
  },
);

export const reset = command(
  {
    ...ADMIN,
    name: 'sentinel|reset',
    arity: 3,
    args: [pattern('pattern')],
    complexity: 'O(N) for N monitored primaries.',
    summary: 'Forgets the replicas and Sentinels of matching primaries, then rediscovers them.',
  },
  (call: ServerCall) => {
    const { sentinel } = serviceOf(call);
    const found = [...sentinel.state.primaries.values()].filter(({ name }) => {
      const bytes = Buffer.from(name, 'latin1');
      return globMatch(call.buffer, call.start(2), call.end(2), bytes, 0, bytes.length, false);
    });
    for (const primary of found) sentinel.reset(primary);
    call.reply.integer(found.length);
  },
);

const REFUSALS: Readonly<Record<SentinelFailoverRefusal, Refusal>> = {
  unsupported: FAILOVER_UNSUPPORTED,
  running: FAILOVER_RUNNING,
  'no-good-replica': NO_GOOD_REPLICA,
};

export const failover = command(
  {
    ...ADMIN,
    name: 'sentinel|failover',
    arity: -3,
    args: [PRIMARY_NAME, word('COORDINATED', { since: '9.0.0', optional: true })],
    complexity: '',
    changes: [{ since: '9.0.0', arity: 3 }],
    summary: 'Forces a failover of a primary.',
    history: [['9.0.0', 'With `COORDINATED` the old primary hands over, and no write is lost.']],
  },
  (call: ServerCall) => {
    if (call.argc > 4) throw UNKNOWN_FAILOVER_OPTION;
    const primary = primaryNamed(call, 2);
    const isCoordinated = call.argc === 4;
    if (isCoordinated && !call.is(3, 'coordinated')) throw UNKNOWN_FAILOVER_OPTION;
    const refused = serviceOf(call).sentinel.failOver(primary, isCoordinated);
    if (refused !== undefined) throw REFUSALS[refused];
    call.reply.ok();
  },
);
