/** SENTINEL DEBUG, SIMULATE-FAILURE, PENDING-SCRIPTS and INFO-CACHE: for tests, and to look inside. */
import { command } from '../../../datatypes/command/command.js';
import {
  invalidOption,
  UNKNOWN_FAILURE,
  unknownOption,
} from '../../../protocol/refusals/sentinel.js';
import type { ReplyWriter } from '../../../protocol/reply.js';
import { block, oneOf, text, word } from '../../../protocol/spec.js';
import type { MonitoredReplica, Primary } from '../../../replication/sentinel/instances.js';
import type { Periods } from '../../../replication/sentinel/state.js';
import type { SentinelScript } from '../../sentinel/scripts.js';
import type { ServerCall } from '../../server.js';
import { ADMIN, replyText, serviceOf } from './shared.js';

const COMMAND = 'SENTINEL DEBUG';

function isPeriod(name: string, periods: Periods): name is keyof Periods {
  return Object.hasOwn(periods, name);
}

export const debug = command(
  {
    ...ADMIN,
    name: 'sentinel|debug',
    since: '7.0.0',
    arity: -2,
    args: [block('data', [text('parameter'), text('value')], { optional: true, multiple: true })],
    complexity: 'O(N) for N parameters.',
    summary: "Reads or changes this Sentinel's intervals and timeouts, in milliseconds.",
  },
  (call: ServerCall) => {
    const { periods } = serviceOf(call).sentinel.state;
    if (call.argc === 2) return replyPeriods(call.reply, periods);
    for (let i = 2; i < call.argc; i += 2) {
      const name = call.word(i);
      if (!isPeriod(name, periods) || i + 1 === call.argc)
        throw unknownOption(COMMAND, call.text(i));
      const value = call.text(i + 1);
      if (!/^\d+$/.test(value) || Number(value) === 0) {
        throw invalidOption(COMMAND, call.text(i), value);
      }
      periods[name] = Number(value);
    }
    call.reply.ok();
  },
);

function replyPeriods(reply: ReplyWriter, periods: Periods): void {
  const all = Object.entries(periods);
  reply.map(all.length);
  for (const [name, value] of all) {
    reply.text(name.toUpperCase());
    reply.text(String(value));
  }
}

const AFTER_ELECTION = 'crash-after-election';
const AFTER_PROMOTION = 'crash-after-promotion';

export const simulateFailure = command(
  {
    ...ADMIN,
    name: 'sentinel|simulate-failure',
    since: '3.2.0',
    arity: -3,
    args: [
      oneOf('mode', [word('CRASH-AFTER-ELECTION'), word('CRASH-AFTER-PROMOTION'), word('HELP')], {
        multiple: true,
      }),
    ],
    complexity: '',
    summary: 'Makes the process exit at a chosen stage of the next failover.',
  },
  (call: ServerCall) => {
    const service = serviceOf(call);
    const { failures } = service.sentinel.state;
    Object.assign(failures, { afterElection: false, afterPromotion: false });
    for (let i = 2; i < call.argc; i++) {
      const mode = call.word(i);
      if (mode === 'help') {
        call.reply.array(2);
        call.reply.text(AFTER_ELECTION);
        call.reply.text(AFTER_PROMOTION);
        return;
      }
      if (mode === AFTER_ELECTION) failures.afterElection = true;
      else if (mode === AFTER_PROMOTION) failures.afterPromotion = true;
      else throw UNKNOWN_FAILURE;
      service.log('warning', `Failure simulation: this Sentinel will end with ${mode}`);
    }
    call.reply.ok();
  },
);

export const pendingScripts = command(
  {
    ...ADMIN,
    name: 'sentinel|pending-scripts',
    arity: 2,
    complexity: '',
    summary: 'Lists the running and queued scripts.',
  },
  (call: ServerCall) => {
    const { scripts, sentinel } = serviceOf(call);
    call.reply.array(scripts.queue.length);
    for (const script of scripts.queue) replyScript(call.reply, script, sentinel.state.nowMs);
  },
);

function replyScript(reply: ReplyWriter, script: SentinelScript, nowMs: number): void {
  const { atMs, process, tries, words } = script;
  reply.map(5);
  reply.text('argv');
  reply.array(words.length);
  for (const each of words) replyText(reply, each);
  const isRunning = process !== null;
  const fields = {
    flags: isRunning ? 'running' : 'scheduled',
    pid: process?.pid ?? 0,
    ...(isRunning ? { 'run-time': nowMs - atMs } : { 'run-delay': Math.max(0, atMs - nowMs) }),
    'retry-num': tries,
  };
  for (const [name, value] of Object.entries(fields)) {
    reply.text(name);
    reply.text(String(value));
  }
}

export const infoCache = command(
  {
    ...ADMIN,
    name: 'sentinel|info-cache',
    since: '3.2.0',
    arity: -3,
    args: [text('nodename', { multiple: true })],
    complexity: 'O(N) for N primaries and replicas.',
    summary:
      'Returns the latest INFO replies from primaries and their replicas, with their ages in milliseconds.',
  },
  (call: ServerCall) => {
    const { primaries } = serviceOf(call).sentinel.state;
    const names = new Set(call.textsFrom(2));
    const found = [...names].flatMap((name) => primaries.get(name) ?? []);
    call.reply.array(found.length * 2);
    for (const primary of found) {
      const servers = [primary, ...primary.replicas.values()];
      replyText(call.reply, primary.name);
      call.reply.array(servers.length);
      for (const server of servers) replyInfo(call, server);
    }
  },
);

function replyInfo(call: ServerCall, { info, infoAtMs }: Primary | MonitoredReplica): void {
  const { nowMs } = serviceOf(call).sentinel.state;
  call.reply.array(2);
  call.reply.integer(infoAtMs === 0 ? 0 : nowMs - infoAtMs);
  if (info === null) call.reply.nil();
  else replyText(call.reply, info);
}
