/** Errors of CLUSTER MIGRATESLOTS and CLUSTER SYNCSLOTS. */
import { quoted, refusal } from './refusal.js';

export const MIGRATION_ON_REPLICA = refusal(
  'ERR',
  'Slot migration can only be used on primary nodes.',
);

export const SLOTS_IMPORTING = refusal('ERR', 'Slots are being manually imported');

export const SLOTS_MIGRATING = refusal('ERR', 'Slots are being manually migrated');

/** Moves by hand have to wait for CLUSTER MIGRATESLOTS. */
export const SLOTS_ARE_IMPORTED = refusal('ERR', 'Slot import in progress.');
export const SLOTS_ARE_EXPORTED = refusal('ERR', 'Slot export in progress.');

export const NO_SLOT_RANGES = refusal('ERR', 'No slot ranges specified');

export const NO_END_SLOT = refusal('ERR', 'No end slot for final slot range');

export const wrongSlotRange = (first: number, last: number) =>
  refusal('ERR', `Start slot number ${first} is greater than end slot number ${last}.`);

export const slotHasNoNode = (slot: number) => refusal('ERR', `Slot ${slot} has no node served.`);

export const SLOTS_IN_SEVERAL_SHARDS = refusal('ERR', 'Requested slots span multiple shards');

/** @param range - For example `0-99`. */
export const slotRangesOverlap = (range: string, earlier: string) =>
  refusal('ERR', `Slot range ${range} overlaps with previous range ${earlier}.`);

export const SLOTS_NOT_OWN = refusal('ERR', 'Slots are not served by this node.');

export const slotIsMigrating = (slot: number) =>
  refusal('ERR', `I am already migrating slot ${slot}.`);

export const MIGRATIONS_OVERLAP = refusal('ERR', 'Slot ranges in migrations overlap');

export const invalidNodeName = (name: string) =>
  refusal('ERR', `Invalid node name: ${quoted(name)}`);

export const unknownNodeName = (name: string) =>
  refusal('ERR', `Unknown node name: ${quoted(name)}`);

export const TARGET_IS_THIS_NODE = refusal('ERR', 'Target node can not be this node.');

export const NO_MIGRATIONS = refusal('ERR', 'No migrations ongoing');

export const SOURCE_IS_UNKNOWN = refusal('ERR', 'Target node does not know the source node');

export const SOURCE_IS_TARGET = refusal('ERR', 'Source node is target node itself');

export const SLOT_IS_IMPORTED = refusal(
  'ERR',
  'Slot is already being imported on the target by a different migration',
);

export const OWNERS_DIFFER = refusal(
  'ERR',
  'Target node does not agree about current slot ownership',
);

export const onlyForMigrations = (subcommand: string) =>
  refusal(
    'ERR',
    `CLUSTER SYNCSLOTS ${subcommand.toUpperCase()} should only be used by slot migration clients`,
  );
