/** Restarts the server under `emulate redis`, and sends its requests, paths and payloads, often damaged. */
import { Crc64 } from '../../../persistence/rdb/crc64.js';
import { finishDump } from '../../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { damaged } from '../../helpers/damage.js';
import { jsonText } from '../../helpers/module-requests.js';
import { oneOf } from '../../helpers/one-of.js';
import {
  REDIS_PAYLOADS,
  redisCoreRequest,
  redisJsonRequest,
} from '../../helpers/redis-requests.js';
import type { Attacker, Means } from '../attackers.js';
import { keysFor } from '../keys.js';
import { CONFIG_FILE, CONFIGURATION } from '../stage.js';
import { ask, event, type Words } from '../step.js';

const PIECES = [
  ...'[](){}"\'\\,:.*$@?!-|+^\0\xff',
  '..',
  '&&',
  '=~',
  '{999}',
  '(?i)',
  '\\ud800',
  'length(',
];
const RDB_VERSION_OF_REDIS = 14;
const FOOTER_BYTES = 10;

export function redisAttacker({ random, client }: Means): Attacker {
  const document = () => oneOf(random, ['j1', 'j2']);
  const malformed = (word: string) => {
    const at = random.int(word.length + 1);
    const piece = oneOf(random, PIECES).repeat(oneOf(random, [1, 1, 1, 2, 30, 3000]));
    return word.slice(0, at) + piece + word.slice(at + random.int(2));
  };
  const request = (): Words => {
    const words =
      random.int(2) === 0
        ? redisJsonRequest(random, document)
        : redisCoreRequest(random, (group) => keysFor(group.replace('_', '-'))(random));
    if (random.int(20) === 0) return words.toSpliced(1 + random.int(words.length), 1);
    return words.map((word, i) => (i > 1 && random.int(10) === 0 ? malformed(word) : word));
  };
  const restore = (): Words => {
    const value = Buffer.from(oneOf(random, Object.values(REDIS_PAYLOADS)), 'base64').subarray(
      0,
      -FOOTER_BYTES,
    );
    const out = new RdbWriter(null);
    out.raw(random.int(3) === 0 ? value : damaged(random, value));
    const payload = Buffer.from(finishDump(out, new Crc64(), RDB_VERSION_OF_REDIS));
    return ['RESTORE', oneOf(random, ['h1', 's1']), '0', payload.toString('latin1'), 'REPLACE'];
  };
  return {
    next() {
      if (random.int(12) === 0) {
        return [event('write', CONFIG_FILE, `${CONFIGURATION}emulate redis\n`), event('restart')];
      }
      const first =
        random.int(2) === 0 ? restore() : ['JSON.SET', document(), '$', jsonText(random)];
      return [ask(client(), first, request(), request(), request(), request())];
    },
  };
}
