/** The module `timeseries`, with the commands of Redis 8.8. */
import { type Call, command, key, type Module, type ModuleCommandSpec } from '../module.js';
import { SERIES_TYPE } from './format.js';
import { getMany, queryIndex, rangeMany } from './queries.js';
import { get, info, range } from './reads.js';
import { type Host, PARAMETERS, type SeriesSettings } from './settings.js';
import {
  add,
  addMany,
  alter,
  create,
  createRule,
  deleteRange,
  deleteRule,
  increment,
  renamed,
} from './writes.js';

const UPDATED = ['RW', 'access', 'update'] as const;
const WRITES_KEY = [key(1, UPDATED)];
const WRITES_TWO_KEYS = [key(1, UPDATED, 1)];
const WRITES_EVERY_THIRD = [key(1, UPDATED, -1, 3)];
const READS_KEY = [key(1, ['RO', 'access'])];

function declare(
  name: string,
  arity: number,
  flags: ModuleCommandSpec['flags'],
  keys: NonNullable<ModuleCommandSpec['keys']>,
  run: (call: Call, host: Host) => void,
) {
  return command<SeriesSettings>({ name, arity, flags, keys }, run, {
    takesFastPath: keys.length > 0,
  });
}

export const timeseries: Module<SeriesSettings> = {
  name: 'timeseries',
  version: 10000,
  aclCategory: 'timeseries',
  parameters: PARAMETERS,
  types: [{ ...SERIES_TYPE, renamed }],
  commands: [
    declare('TS.CREATE', -2, ['write', 'denyoom', 'fast'], WRITES_KEY, create),
    declare('TS.ALTER', -2, ['write', 'denyoom'], WRITES_KEY, alter),
    declare('TS.ADD', -4, ['write', 'denyoom'], WRITES_KEY, add),
    declare('TS.MADD', -4, ['write', 'denyoom'], WRITES_EVERY_THIRD, addMany),
    declare('TS.INCRBY', -3, ['write', 'denyoom'], WRITES_KEY, (call, host) =>
      increment(call, host, 1),
    ),
    declare('TS.DECRBY', -3, ['write', 'denyoom'], WRITES_KEY, (call, host) =>
      increment(call, host, -1),
    ),
    declare('TS.DEL', 4, ['write'], WRITES_KEY, deleteRange),
    declare('TS.CREATERULE', -6, ['write', 'denyoom', 'fast'], WRITES_TWO_KEYS, createRule),
    declare('TS.DELETERULE', 3, ['write', 'fast'], WRITES_TWO_KEYS, deleteRule),
    declare('TS.GET', -2, ['readonly', 'fast'], READS_KEY, get),
    declare('TS.INFO', -2, ['readonly', 'fast'], READS_KEY, info),
    declare('TS.RANGE', -4, ['readonly'], READS_KEY, (call, host) => range(call, host, 1)),
    declare('TS.REVRANGE', -4, ['readonly'], READS_KEY, (call, host) => range(call, host, -1)),
    declare('TS.MGET', -3, ['readonly'], [], getMany),
    declare('TS.MRANGE', -5, ['readonly'], [], (call, host) => rangeMany(call, host, 1)),
    declare('TS.MREVRANGE', -5, ['readonly'], [], (call, host) => rangeMany(call, host, -1)),
    declare('TS.QUERYINDEX', -2, ['readonly'], [], queryIndex),
  ],
};
