/** Guards this thread and its descendants. Each entry point for tests loads it, before the library. */
import { requireOnce } from './main-realm.js';

type PreloadModule = typeof import('../../redirect/preload.js');
type ProjectModule = typeof import('./project.js');

export const { addressGuard } = requireOnce('./preload.cjs') as PreloadModule;

addressGuard.outside?.useProject((requireOnce('./project.cjs') as ProjectModule).readProject);
// jest has a cache of its own.
addressGuard.reachLoadedClients(require.cache);
