/** The table of all configuration parameters, and the types of their values, which are derived from it. */

import { cluster } from './cluster.js';
import { general } from './general.js';
import { keyspace } from './keyspace.js';
import { network } from './network.js';
import { newer } from './newer.js';
import type { Parameter, Parameters } from './parameter.js';
import { persistence } from './persistence.js';
import { replication } from './replication.js';

const TABLE = {
  ...general,
  ...network,
  ...keyspace,
  ...persistence,
  ...replication,
  ...cluster,
  ...newer,
};

type Table = typeof TABLE;

/** The name of a parameter; never an alias. */
export type ParameterName = keyof Table;

/** The field of `ConfigValues` for a parameter: `maxmemoryPolicy` for `maxmemory-policy`. */
type FieldName<Name extends string> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<FieldName<Tail>>}`
  : Name;

type ValueOf<P> = P extends Parameter<infer T> ? T : never;

/** The current value of every parameter, in plain fields for hot paths. */
export type ConfigValues = {
  readonly [Name in ParameterName as FieldName<Name>]: ValueOf<Table[Name]>;
};

/** All parameters by name, in the order of the table. */
export const PARAMETERS: ReadonlyMap<ParameterName, Parameter<unknown>> = new Map(
  Object.entries(TABLE satisfies Parameters) as [ParameterName, Parameter<unknown>][],
);

const BY_ANY_NAME: ReadonlyMap<string, ParameterName> = new Map(
  [...PARAMETERS].flatMap(([name, { alias }]) =>
    alias === undefined
      ? [[name, name] as const]
      : ([
          [name, name],
          [alias, name],
        ] as const),
  ),
);

/** The parameter with this name or alias, in any case. */
export function parameterNamed(name: string): ParameterName | undefined {
  return BY_ANY_NAME.get(name.toLowerCase());
}

/** All names and aliases, sorted by bytes as in CONFIG GET. */
export const ALL_NAMES: readonly string[] = [...BY_ANY_NAME.keys()].sort();

export function fieldName(name: string): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}
