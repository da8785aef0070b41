/** WAIT and WAITAOF: block a client until its writes have reached replicas or the disk. */

import { BLOCKING_IN_SCRIPTS } from '../../datatypes/command/blocking.js';
import { command } from '../../datatypes/command/command.js';
import { readMilliseconds } from '../../datatypes/command/options.js';
import {
  NOT_A_COUNT,
  NOT_ZERO_OR_ONE,
  WAITAOF_WITHOUT_AOF,
} from '../../protocol/refusals/clients.js';
import { MUST_BE_POSITIVE } from '../../protocol/refusals/common.js';
import { WAIT_ON_REPLICA, WAITAOF_ON_REPLICA } from '../../protocol/refusals/replication.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import { integer } from '../../protocol/spec.js';
import type { ServerCall } from '../server.js';

const wait = command(
  {
    name: 'wait',
    group: 'generic',
    since: '3.0.0',
    arity: 3,
    flags: ['blocking'],
    acl: ['connection'],
    tips: ['request_policy:all_shards', 'response_policy:agg_min'],
    args: [integer('numreplicas'), integer('timeout')],
    complexity: 'O(1)',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: "Blocks until enough replicas have acknowledged this connection's writes.",
  },
  (call: ServerCall) => {
    const { acknowledgements, context } = call.server;
    if (context.isReplica) throw WAIT_ON_REPLICA;
    const wantedReplicas = call.isValkey92 ? readCount(call, 1) : Number(call.bigint(1));
    const timeoutMs = readMilliseconds(call, 2);
    // In a script, those of its caller.
    const { writtenOffset } = call.client.origin.stats;
    const replicas = () => acknowledgements.count(writtenOffset).replicas;
    waitUntil(call, timeoutMs, {
      isEnough: () => replicas() >= wantedReplicas,
      answer: (reply) => reply.integer(replicas()),
    });
  },
);

const waitaof = command(
  {
    name: 'waitaof',
    group: 'generic',
    since: '7.2.0',
    arity: 4,
    flags: ['blocking'],
    acl: ['connection'],
    tips: ['request_policy:all_shards', 'response_policy:agg_min'],
    args: [integer('numlocal'), integer('numreplicas'), integer('timeout')],
    complexity: 'O(1)',
    changes: [{ ...BLOCKING_IN_SCRIPTS, since: '8.0.0', redisSince: '7.4.0' }],
    summary:
      "Blocks until this connection's writes are fsynced to the AOF, locally or on replicas as requested.",
  },
  (call: ServerCall) => {
    const { acknowledgements } = call.server;
    const { config } = call.server.context;
    const wantedLocal = readZeroOrOne(call, 1);
    const wantedReplicas = readReplicas(call);
    const timeoutMs = readMilliseconds(call, 3);
    if (call.server.context.isReplica) throw WAITAOF_ON_REPLICA;
    if (wantedLocal > 0 && !config.values.appendonly) throw WAITAOF_WITHOUT_AOF;
    const { writtenOffset } = call.client.origin.stats;
    const counts = () => acknowledgements.count(writtenOffset);
    // The append-only file may be turned off while the client waits for it.
    const isAofOff = () => wantedLocal > 0 && !config.values.appendonly;
    waitUntil(call, timeoutMs, {
      isEnough: () => {
        if (isAofOff()) return true;
        const { local, syncedReplicas } = counts();
        return local >= wantedLocal && syncedReplicas >= wantedReplicas;
      },
      answer: (reply) => {
        if (isAofOff()) return reply.error(WAITAOF_WITHOUT_AOF);
        const { local, syncedReplicas } = counts();
        reply.array(2);
        reply.integer(local);
        reply.integer(syncedReplicas);
      },
    });
  },
);

interface Condition {
  readonly isEnough: () => boolean;
  readonly answer: (reply: ReplyWriter) => void;
}

/** Replies immediately if the condition holds or the call may not block the client; blocks the client otherwise. */
function waitUntil(call: ServerCall, timeoutMs: number, { isEnough, answer }: Condition): void {
  if (isEnough() || !call.mayBlock) return answer(call.reply);
  call.server.acknowledgements.ask();
  call.server.blockedClients.blockUntilAcknowledged(call, {
    timeoutMs,
    isAcknowledged: isEnough,
    reply: answer,
  });
}

/** Reads argument `i`, which must be 0 or 1. */
export function readZeroOrOne(call: ServerCall, i: number): number {
  const wanted = call.int(i);
  if (wanted !== 0 && wanted !== 1) throw NOT_ZERO_OR_ONE;
  return wanted;
}

function readCount(call: ServerCall, i: number): number {
  const count = call.bigint(i);
  if (count < 0n || count >= 2n ** 31n) throw NOT_A_COUNT;
  return Number(count);
}

function readReplicas(call: ServerCall): number {
  if (call.isValkey92) return readCount(call, 2);
  const wanted = Number(call.bigint(2, MUST_BE_POSITIVE));
  if (wanted < 0) throw MUST_BE_POSITIVE;
  return wanted;
}

export const WAIT_COMMANDS = [wait, waitaof];
