/** Values are kept outside the JavaScript heap, whatever their type and number. */

import t from 'tap';
import { LONG_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram } from '../../helpers/program.js';
import { connect } from '../../helpers/wire.js';

const KEYS_OF_A_TYPE = 50_000;
const KEYS_AT_ONCE = 500;
const LONG = 'x'.repeat(100);

/** The requests that make key `key` a value which is too large for one packed block, or a stream with all its parts. */
const VALUES: Readonly<Record<string, (key: string) => string[][]>> = {
  hash: (key) => [['HSET', key, 'name', 'Ada', 'token', LONG]],
  'hash with a field that expires': (key) => [
    ['HSETEX', key, 'EX', '10000', 'FIELDS', '1', 'token', LONG],
  ],
  set: (key) => [['SADD', key, LONG]],
  'sorted set': (key) => [['ZADD', key, '1', LONG]],
  list: (key) => [['RPUSH', key, 'a', 'b', 'c']],
  stream: (key) => [
    ['XADD', key, '1-1', 'f', 'v'],
    ['XGROUP', 'CREATE', key, 'group', '0'],
    ['XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', key, '>'],
  ],
};

t.test('300,000 collections fit beside a JavaScript heap of 64 MB', LONG_RUN_ONLY, async (t) => {
  const port = await freePort();
  const settings = ['--port', `${port}`, '--save', '', '--list-max-listpack-size', '1'];
  await startProgram(t, settings, '', ['--max-old-space-size=64']).says('Ready to accept');
  const wire = await connect(port);
  t.teardown(() => wire.close());
  for (const [name, requests] of Object.entries(VALUES)) {
    for (let i = 0; i < KEYS_OF_A_TYPE; i += KEYS_AT_ONCE) {
      const keys = Array.from({ length: KEYS_AT_ONCE }, (_, n) => `${name}:${i + n}`);
      await wire.pipeline(keys.flatMap(requests));
    }
  }
  t.equal(`${await wire.send(['DBSIZE'])}`, ':300000\r\n');
});
