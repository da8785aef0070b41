/** When a Sentinel runs its scripts. */
import t from 'tap';
import { SentinelScripts } from '../../../server/sentinel/scripts.js';
import { needsPosix } from '../../helpers/platform.js';
import { startServer } from '../../helpers/server.js';
import { until } from '../../helpers/until.js';

t.test(
  'a script that exits with 1 is tried ten times, after a delay that doubles',
  needsPosix('/bin/sh'),
  async (t) => {
    const { server } = await startServer(t);
    const periods = { 'script-retry-delay': 1, 'script-max-runtime': 60_000 };
    const scripts = new SentinelScripts(server.engine.context, periods, { event() {} });
    scripts.add(['/bin/sh', '-c', 'exit 1']);
    const starts = [];
    for (let nowMs = 1; nowMs < 3000; nowMs++) {
      scripts.tick(nowMs);
      if (scripts.running.length > 0) starts.push(nowMs);
      await until(() => scripts.running.length === 0);
    }
    t.strictSame(starts, [1, 2, 4, 8, 16, 32, 64, 128, 256, 512]);
  },
);
