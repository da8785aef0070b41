/** The checks of the options that JSON can express. This file must not import the engine, because the preset loads it. */
import {
  A_NUMBER,
  A_STRING,
  AN_OBJECT,
  isPlainObject,
  oneOf,
  type Requirement,
  wholeNumber,
} from '../runtime/checks.js';
import { BUILT_IN_MODULES } from '../server/config/module-names.js';
import { EMULATE_VALUES } from '../server/config/parameters/emulate.js';

export const DEFAULT_SHARDS = 3;
const MAX_SHARDS = 1000;

export const A_CLOCK_NAME = oneOf('system', 'manual', 'timers', 'skip');

export const DATA_OPTIONS = {
  seed: A_NUMBER,
  config: AN_OBJECT,
  users: {
    what: 'a plain object with the rules of each user as a string',
    fits: (value) => isPlainObject(value) && Object.values(value).every(A_STRING.fits),
  },
  modules: {
    what: `an array of ${BUILT_IN_MODULES.map((name) => `'${name}'`).join(', ')}, and modules of your own`,
    fits: (value) => Array.isArray(value) && value.every(isModule),
  },
  emulate: {
    what: `one of ${EMULATE_VALUES.join(', ')}`,
    fits: (value) => EMULATE_VALUES.some((known) => known === value),
    type: 'string',
  },
  data: AN_OBJECT,
} satisfies Record<string, Requirement>;

export const TOPOLOGY_OPTIONS = {
  shards: wholeNumber(1, MAX_SHARDS),
  replicas: wholeNumber(0, MAX_SHARDS),
};

/** Loading checks the contents of a module. */
function isModule(value: unknown): boolean {
  if (typeof value === 'object') return value !== null;
  return BUILT_IN_MODULES.some((name) => name === value);
}
