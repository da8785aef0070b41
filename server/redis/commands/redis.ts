/**
 * The core commands that Redis 8 adds to Valkey's, or runs differently. A server in the default mode loads this late,
 * or never.
 */
import { type Command, command } from '../../../datatypes/command/command.js';
import { StreamReports } from '../../../datatypes/stream/released.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { key } from '../../../protocol/spec.js';
import type { CommandTable } from '../../command-table/table.js';
import type { ServerContext } from '../../context/context.js';
import { FIELD_COMMANDS } from './hashes.js';
import { SORTED_SET_COMMANDS } from './sorted-sets.js';
import { claimingXreadgroup, xnack } from './stream-claims.js';
import { trimmingCommands } from './stream-trimming.js';
import { STRING_COMMANDS } from './strings.js';
import { textFor } from './texts.js';
import { usedRedisSyntax } from './variant.js';

export interface RedisCore {
  /** All commands, for a primary and an AOF of a server in the default mode. */
  readonly obeyed: readonly Command[];
  /** Gives clients these commands in place of Valkey's. */
  offer(table: CommandTable): void;
  /** The error that Redis has where Valkey has this one. */
  textFor(refusal: Refusal): Refusal;
}

/** What XINFO STREAM says of a stream that never had an idempotent XADD. */
const IDEMPOTENCE_FIELDS = [
  ['idmp-duration', 100],
  ['idmp-maxsize', 100],
  ['pids-tracked', 0],
  ['iids-tracked', 0],
  ['iids-added', 0],
  ['iids-duplicates', 0],
] as const;

export function redisFor(context: ServerContext): RedisCore {
  const { keyspace } = context;
  const idempotenceLost = () => keyspace.observer.idempotenceLost();
  const offered = [
    ...STRING_COMMANDS,
    ...SORTED_SET_COMMANDS,
    ...FIELD_COMMANDS,
    ...trimmingCommands(idempotenceLost),
    claimingXreadgroup(context),
    xnack,
  ];
  const passedOver = ['xcfgset', 'xidmprecord'].map((name) =>
    command(
      { ...xnack.spec, name, arity: -2, keys: [key(1, ['RW', 'update'])], args: [] },
      (call) => {
        idempotenceLost();
        usedRedisSyntax(call);
        call.reply.ok();
      },
    ),
  );
  return {
    obeyed: [...offered, ...passedOver],
    offer(table) {
      table.addReplicationOnly([...table.replace(offered), ...passedOver]);
      const reports = keyspace.singleton(StreamReports);
      reports.showsReleased = true;
      reports.constants = IDEMPOTENCE_FIELDS;
    },
    textFor,
  };
}
