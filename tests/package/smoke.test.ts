/** The one file of the quick tier that packs the package and starts the program. */
import t from 'tap';
import { needsPosix } from '../helpers/platform.js';
import { checkSmoke } from '../helpers/smoke.js';

t.test(
  'The package has a library, modules, a cluster, and a program that replicates and restarts',
  needsPosix('unprivileged symbolic links'),
  (t) => checkSmoke(t, process.platform, [process.execPath]),
);
