/** Active defragmentation: when it runs, by the settings and by the memory in use. */

import type { ServerContext } from '../context/context.js';
import { Defragmentation, type DefragmentationNeed } from './defragmentation.js';
import type { GarbageCollection } from './garbage-collection.js';
import type { Maxmemory } from './maxmemory.js';

const PERIOD_MS = 100;

/** Makes what defragments the context's arena. To be called once. */
export function makeDefragmentation(
  context: ServerContext,
  maxmemory: Maxmemory,
  garbage: GarbageCollection,
): Defragmentation {
  const { config, cron, keyspace, latency } = context;
  const defragmentation = new Defragmentation(keyspace, config.values, {
    need(): DefragmentationNeed {
      if (maxmemory.isFragmented) return 'urgent';
      return config.values.activedefrag ? 'wanted' : 'none';
    },
    sliceRan: (ms) => latency.note('active-defrag-cycle', ms),
    pagesEmptied: () => garbage.purgeMuch(),
  });
  cron.every('defragmentation', () => defragmentation.check(), PERIOD_MS);
  return defragmentation;
}
