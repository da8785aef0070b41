/**
 * Replaces the files of the server (RDB, append-only files, configuration), often by damaged ones, and reloads them.
 */
import { damaged } from '../../helpers/damage.js';
import { randomFile } from '../../helpers/damaged-files.js';
import { oneOf } from '../../helpers/one-of.js';
import { encodeRequest } from '../../helpers/wire.js';
import type { Attacker, Means } from '../attackers.js';
import { CONFIG_FILE, CONFIGURATION } from '../stage.js';
import { ask, event, type Step } from '../step.js';

const BASE = 'appendonly.aof.1.base.rdb';
const INCREMENT = 'appendonly.aof.1.incr.aof';
const MANIFEST = `file ${BASE} seq 1 type b\nfile ${INCREMENT} seq 1 type i\n`;
/** The time at which a trial starts. ms since 1970. */
const START_MS = 1_700_000_000_000;
const MAX_INCREMENT = 12;

export function fileAttacker({ random, client, request, settable, values }: Means): Attacker {
  const put = (path: string, bytes: Buffer): Step => {
    const found = random.int(3) === 0 ? damaged(random, bytes) : bytes;
    return event('write', path, found.toString('latin1'));
  };
  const rdb = () => randomFile(random, values, START_MS);
  const increment = () => {
    const requests = Array.from({ length: random.int(MAX_INCREMENT) }, () =>
      encodeRequest(request().map((word) => Buffer.from(word, 'latin1'))),
    );
    return Buffer.concat(requests);
  };
  const settings = () => {
    const lines = Array.from({ length: random.int(5) }, () => {
      const parameter = oneOf(random, settable);
      return `${parameter.name} ${oneOf(random, parameter.values)}`;
    });
    return Buffer.from([CONFIGURATION, ...lines].join('\n'), 'latin1');
  };
  const reload = (how: string): Step => {
    return random.int(2) === 0 ? event('restart') : ask(client(), ['DEBUG', ...how.split(' ')]);
  };
  const next = (): readonly Step[] => {
    if (random.int(2) === 0) return [put('dump.rdb', rdb()), reload('RELOAD NOSAVE')];
    return [
      put(CONFIG_FILE, settings()),
      put(`appendonlydir/${BASE}`, rdb()),
      put(`appendonlydir/${INCREMENT}`, increment()),
      put('appendonlydir/appendonly.aof.manifest', Buffer.from(MANIFEST)),
      reload('LOADAOF'),
    ];
  };
  return { next };
}
