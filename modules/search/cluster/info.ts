/** The replies of FT.INFO PRIMARY and FT.INFO CLUSTER, from the counts of each node. */
import { type IndexCounts, sumOfCounts } from '../index/info.js';
import type { InfoValue } from '../syntax/replies.js';

const bulk = (value: number | string): InfoValue => ({ bulk: String(value) });

export function primaryInfo(name: string, counts: readonly IndexCounts[]): InfoValue[] {
  const { documents, failures, fields } = sumOfCounts(counts);
  return Object.entries({
    mode: 'PRIMARY',
    index_name: name,
    num_docs: bulk(documents),
    num_records: bulk(fields.reduce((all, one) => all + one.documents, 0)),
    hash_indexing_failures: bulk(failures),
  }).flat();
}

export function clusterInfo(name: string, counts: readonly IndexCounts[]): InfoValue[] {
  const isBuilding = counts.some(({ backfills }) => backfills > 0);
  const shares = counts.map(({ keys, unscannedKeys }) =>
    Math.max(1 - unscannedKeys / (keys || 1), 0),
  );
  return Object.entries({
    mode: 'CLUSTER',
    index_name: name,
    backfill_in_progress: bulk(Number(isBuilding)),
    backfill_complete_percent_max: bulk(Math.max(...shares).toFixed(6)),
    backfill_complete_percent_min: bulk(Math.min(...shares).toFixed(6)),
    state: isBuilding ? 'backfill_in_progress' : 'ready',
  }).flat();
}
