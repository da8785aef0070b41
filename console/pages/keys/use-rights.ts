/** Finds out whether the user may delete keys of a database, and which types of keys the user may create there. */
import { useMemo } from 'preact/hooks';
import { useLoad } from '../../components/hooks.js';
import type { KeySource } from '../../connection/key-source.js';
import { changesOfDatabase } from '../../data/rights.js';
import type { Scan } from './use-scan.js';

/** Each one that is denied counts in ACL LOG. */
const MAX_SAMPLES = 8;

/**
 * Key patterns cannot be read, so it tries names until one is writable: the selected key, the text of the filter, and
 * some keys of the scan.
 */
export function useRights(
  { live }: KeySource,
  scan: Scan,
  selected: string | undefined,
  revision: number,
) {
  const { filter, query, root, state } = scan;
  const known = useMemo(() => new Map<string, ReadonlySet<string>>(), [query.db, revision]);
  const found = () => [...known.values()].find(({ size }) => size > 0);
  const read = async () => {
    const samples = [
      selected ?? filter.literal,
      filter.literal,
      ...root.samples.slice(0, MAX_SAMPLES),
    ];
    let failure: unknown;
    for (const key of new Set(samples)) {
      if (live === undefined || found()) break;
      if (key !== selected && known.has(key)) continue;
      try {
        known.set(key, await live.allowed(query.db, key, changesOfDatabase(key)));
      } catch (error) {
        // The next key may be on a node that is up.
        failure ??= error;
      }
    }
    if (failure && !found()) throw failure;
    return found();
  };
  const { error, value } = useLoad(read, [query.db], undefined, [
    scan,
    state === 'running',
    selected,
  ]);
  const creatable = [...(value ?? [])].filter((name) => name !== 'unlink');
  return { error, creatable, mayDelete: value?.has('unlink') };
}
