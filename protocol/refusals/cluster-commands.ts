/** Errors of the subcommands of CLUSTER. */
import { quoted, refusal } from './refusal.js';

export const unknownNode = (id: string) => refusal('ERR', `Unknown node ${quoted(id)}`);

export const NOT_A_PRIMARY = refusal('ERR', 'The specified node is not a master');

export const invalidBasePort = (given: string) =>
  refusal('ERR', `Invalid base port specified: ${quoted(given)}`);

export const invalidBusPort = (given: string) =>
  refusal('ERR', `Invalid bus port specified: ${quoted(given)}`);

export const PORT_OUT_OF_RANGE = refusal('ERR', 'Port number is out of range');

export const BUS_PORT_OUT_OF_RANGE = refusal('ERR', 'Cluster bus port number is out of range');

export const invalidAddress = (ip: string, port: string) =>
  refusal('ERR', `Invalid node address specified: ${quoted(ip)}:${quoted(port)}`);

export const configNotSaved = (reason: string) =>
  refusal('ERR', `error saving the cluster node config: ${reason}`);

export const FORGET_MYSELF = refusal('ERR', "I tried hard but I can't forget myself...");

export const FORGET_PRIMARY = refusal('ERR', "Can't forget my master!");

export const REPLICATE_MYSELF = refusal('ERR', "Can't replicate myself");

export const REPLICATE_REPLICA = refusal('ERR', 'I can only replicate a master, not a replica.');

export const REPLICATE_WITH_DATA = refusal(
  'ERR',
  'To set a master the node must be empty and without assigned slots.',
);

export const FLUSHSLOTS_WITH_KEYS = refusal(
  'ERR',
  'DB must be empty to perform CLUSTER FLUSHSLOTS.',
);

export const RESET_WITH_KEYS = refusal(
  'ERR',
  "CLUSTER RESET can't be called with master nodes containing keys",
);

export const invalidEpoch = (epoch: number) =>
  refusal('ERR', `Invalid config epoch specified: ${epoch}`);

export const EPOCH_AMONG_OTHERS = refusal(
  'ERR',
  'The user can assign a config epoch only when the node does not know any other node.',
);

export const HAS_EPOCH = refusal('ERR', 'Node config epoch is already non-zero');

export const SLOT_OUT_OF_RANGE = refusal('ERR', 'Invalid or out of range slot');

export const INVALID_SLOT = refusal('ERR', 'Invalid slot');

export const INVALID_SLOT_OR_COUNT = refusal('ERR', 'Invalid slot or number of keys');

export const slotIsBusy = (slot: number) => refusal('ERR', `Slot ${slot} is already busy`);

export const slotIsUnassigned = (slot: number) =>
  refusal('ERR', `Slot ${slot} is already unassigned`);

export const slotIsRepeated = (slot: number) =>
  refusal('ERR', `Slot ${slot} specified multiple times`);

export const wrongRange = (first: number, last: number) =>
  refusal('ERR', `start slot number ${first} is greater than end slot number ${last}`);

export const REPLICAOF_IN_CLUSTER = refusal('ERR', 'REPLICAOF not allowed in cluster mode.');

export const FAILOVER_IN_CLUSTER = refusal(
  'ERR',
  'FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.',
);

export const SETSLOT_ON_REPLICA = refusal('ERR', 'Please use SETSLOT only with masters.');

export const INVALID_SETSLOT = refusal(
  'ERR',
  'Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP',
);

export const MISSING_TIMEOUT = refusal('ERR', 'Missing timeout value');

export const slotIsNotOwn = (slot: number) =>
  refusal('ERR', `I'm not the owner of hash slot ${slot}`);

export const slotIsOwn = (slot: number) =>
  refusal('ERR', `I'm already the owner of hash slot ${slot}`);

export const unknownTarget = (id: string) =>
  refusal('ERR', `I don't know about node ${quoted(id)}`);

export const TARGET_IS_MYSELF = refusal('ERR', 'Target node is myself');

export const TARGET_IS_REPLICA = refusal('ERR', 'Target node is not a master');

export const slotHasKeys = (slot: number) =>
  refusal(
    'ERR',
    `Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
  );

export const FAILOVER_ON_PRIMARY = refusal('ERR', 'You should send CLUSTER FAILOVER to a replica');

export const FAILOVER_WITHOUT_PRIMARY = refusal(
  'ERR',
  "I'm a replica but my master is unknown to me",
);

export const FAILOVER_NEEDS_FORCE = refusal(
  'ERR',
  'Master is down or failed, please use CLUSTER FAILOVER FORCE',
);

export const wrongStatsRange = (first: number, last: number) =>
  refusal('ERR', `Start slot number ${first} is greater than end slot number ${last}`);

export const UNKNOWN_STATS_METRIC = refusal('ERR', 'Unrecognized sort metric for ORDERBY.');

export const REPEATED_FILTER = refusal('ERR', 'Multiple filters of the same type are disallowed.');

export const INVALID_STATS_LIMIT = refusal(
  'ERR',
  'Limit has to lie in between 1 and 16384 (maximum number of slots).',
);

export const INVALID_CLUSTER_CURSOR = refusal('ERR', 'Invalid cursor');

export const CURSOR_IN_OTHER_SLOT = refusal('ERR', 'Cursor slot mismatch with SLOT argument');

export const REPEATED_SLOT = refusal('ERR', 'SLOT option can only be specified once');

export function onlyWithPrimaries(subcommands: string) {
  return refusal('ERR', `Please use ${subcommands} only with primaries.`);
}
