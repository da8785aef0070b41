/** The settings of Redis 8 that Valkey does not have, and what this server makes of them. */

/** Parameters of Redis 8, each with one value, for what this server lacks: accepted in both modes, with a warning. */
export const OF_REDIS: readonly string[] = [
  'aof-load-corrupt-tail-max-size',
  'array-slice-size',
  'array-sparse-kmax',
  'array-sparse-kmin',
  'cluster-compatibility-sample-ratio',
  'cluster-slot-migration-handoff-max-lag-bytes',
  'cluster-slot-migration-max-archived-tasks',
  'cluster-slot-migration-sync-buffer-drain-timeout',
  'cluster-slot-migration-write-pause-timeout',
  'key-memory-histograms',
  'lazyexpire-nested-arbitrary-keys',
  'lookahead',
  'repl-rdb-channel',
  'replica-full-sync-buffer-limit',
  'slowlog-entry-max-argc',
  'slowlog-entry-max-string-len',
  'stream-idmp-duration',
  'stream-idmp-maxsize',
  'vset-force-single-threaded-execution',
];

/** Parameters of Redis' modules, and those of ours that do the same. Under `emulate redis` they are aliases. */
export const MODULE_ALIASES: ReadonlyMap<string, string> = new Map([
  ['bf-error-rate', 'bf.bloom-fp-rate'],
  ['bf-expansion-factor', 'bf.bloom-expansion'],
  ['bf-initial-size', 'bf.bloom-capacity'],
  ['search-default-dialect', 'search.default-dialect'],
  ...['bucket-size', 'expansion-factor', 'initial-size', 'max-expansions', 'max-iterations'].map(
    (name) => [`cf-${name}`, `sketches.cf-${name}`] as const,
  ),
  ...[
    ...['chunk-size-bytes', 'compaction-policy', 'duplicate-policy', 'encoding'],
    ...['ignore-max-time-diff', 'ignore-max-val-diff', 'retention-policy'],
  ].map((name) => [`ts-${name}`, `timeseries.${name}`] as const),
]);

const OF_MODULES = /^(search|bf|cf|ts)-[\w-]+$/;

/** For parameters that Valkey has too: the nearest value that it knows. */
const NEAREST: ReadonlyMap<string, (value: string) => string> = new Map([
  ['maxmemory-policy', (value: string) => value.replace(/-lrm$/i, '-lru')],
  ['notify-keyspace-events', (value: string) => value.replace(/[aocSTIV]/g, '')],
  ['repl-diskless-load', (value: string) => value.replace(/^flushdb$/i, 'flush-before-load')],
  [
    'cluster-slot-stats-enabled',
    (value: string) => value.replace(/^(cpu|net|mem)( (cpu|net|mem))*$/i, 'yes'),
  ],
]);

export interface TranslatedLine {
  /** The line that is read in its place; empty for none. */
  readonly words: readonly string[];
  readonly warning: string;
}

/** What `emulate redis` makes of a line that only Redis understands. Undefined for any other line. */
export function translated([given = '', ...values]: readonly string[]): TranslatedLine | undefined {
  const [name, value] = [given.toLowerCase(), values.join(' ')];
  const nearest = NEAREST.get(name)?.(value) ?? value;
  if (nearest !== value) {
    const warning = `${name} "${value}" exists only in Redis, and is read as "${nearest}"`;
    return { words: [name, nearest], warning };
  }
  if (!OF_MODULES.test(name) || values.length !== 1) return undefined;
  const alias = MODULE_ALIASES.get(name);
  if (alias === undefined) {
    return { words: [], warning: `${name} is a parameter of Redis, and has no effect here` };
  }
  return {
    words: [alias, value],
    warning: `${name} is a parameter of Redis, and is read as ${alias}`,
  };
}
