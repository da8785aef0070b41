/** The one file of the quick tier that packs the package and starts the program. */
import t from 'tap';
import { checkSmoke } from '../helpers/smoke.js';

t.test(
  'The package has a library, modules, a cluster, and a program that replicates and restarts',
  (t) => checkSmoke(t, process.platform, [process.execPath]),
);
