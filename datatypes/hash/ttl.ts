/** Commands that return the expiry of fields: HTTL, HEXPIRETIME and their like. */

import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { block, type CommandSpec, integer, key, keyArg, text } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import type { TimeForm } from '../keys/expiry.js';
import type { FieldExpireTime } from '../store/encodings/field-table.js';
import { NEVER } from '../store/entry.js';
import { FieldReply } from './expiry.js';
import { readFieldCount, requireFieldsAt } from './fields-argument.js';
import { readHash } from './value.js';

/** A command that replies with the expiry of each field, in the given form. */
function replyTimes(form: TimeForm): Command['run'] {
  return (call) => {
    requireFieldsAt(call, 2);
    const count = readFieldCount(call, 2, 1, SYNTAX_ERROR);
    const hash = readHash(call, 1);
    call.reply.array(count);
    for (let i = 4; i < call.argc; i++) {
      if (!hash.find(call.buffer, call.start(i), call.end(i))) {
        call.reply.integer(FieldReply.absent);
      } else if (hash.foundExpireTime === NEVER) call.reply.integer(FieldReply.persistent);
      else call.reply.integer(inForm(hash.foundExpireTime, form, call));
    }
  };
}

/** An expire time as a TTL or a Unix time, in ms or in seconds: Valkey rounds those to the nearest, and Redis up. */
function inForm(
  expireTime: FieldExpireTime,
  { inSeconds, relative }: TimeForm,
  call: Call,
): FieldExpireTime {
  const nowMs = call.clock.now();
  const rounding = call.speaksRedis ? 999 : 500;
  if (typeof expireTime === 'bigint') {
    const ms = relative ? expireTime - BigInt(nowMs) : expireTime;
    return inSeconds ? (ms + BigInt(rounding)) / 1000n : ms;
  }
  const ms = relative ? Math.max(0, expireTime - nowMs) : expireTime;
  return inSeconds ? Math.floor((ms + rounding) / 1000) : ms;
}

const TTL_SPEC = {
  group: 'hash',
  arity: -5,
  flags: ['fast', 'readonly'],
  keys: [key(1, ['RO', 'access'])],
  args: [
    keyArg(),
    block('fields', [integer('numfields'), text('field', { multiple: true })], {
      token: 'FIELDS',
    }),
  ],
  complexity: 'O(N) for N fields.',
} satisfies Partial<CommandSpec>;

const httl = command(
  {
    ...TTL_SPEC,
    name: 'httl',
    since: '9.0.0',
    redisSince: '7.4.0',
    summary: 'Returns the remaining TTL of hash fields in seconds.',
  },
  replyTimes({ inSeconds: true, relative: true }),
  FAST_PATH,
);

const hpttl = command(
  {
    ...TTL_SPEC,
    name: 'hpttl',
    since: '9.0.0',
    redisSince: '7.4.0',
    summary: 'Returns the remaining TTL of hash fields in milliseconds.',
  },
  replyTimes({ inSeconds: false, relative: true }),
  FAST_PATH,
);

const hexpiretime = command(
  {
    ...TTL_SPEC,
    name: 'hexpiretime',
    since: '9.0.0',
    redisSince: '7.4.0',
    summary: 'Returns when hash fields expire, as Unix timestamps in seconds.',
  },
  replyTimes({ inSeconds: true, relative: false }),
  FAST_PATH,
);

const hpexpiretime = command(
  {
    ...TTL_SPEC,
    name: 'hpexpiretime',
    since: '9.0.0',
    redisSince: '7.4.0',
    summary: 'Returns when hash fields expire, as Unix timestamps in milliseconds.',
  },
  replyTimes({ inSeconds: false, relative: false }),
  FAST_PATH,
);

export const HASH_TTL_COMMANDS: readonly Command[] = [httl, hpttl, hexpiretime, hpexpiretime];
