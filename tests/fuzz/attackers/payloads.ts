/** RESTORE and FUNCTION RESTORE with payloads that are mostly damaged, but have a valid checksum. */
import { Opcode } from '../../../persistence/rdb/opcodes.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { damaged } from '../../helpers/damage.js';
import { dumpPayload } from '../../helpers/dump-payload.js';
import { oneOf } from '../../helpers/one-of.js';
import type { Pool } from '../../helpers/request-generator.js';
import { SCRIPT_POOLS } from '../../helpers/script-requests.js';
import type { Attacker, Means } from '../attackers.js';
import { keysForType } from '../keys.js';
import { ask } from '../step.js';

export function payloadAttacker({ random, client, request, values }: Means): Attacker {
  const payload = (value: Buffer) => {
    const bytes = random.int(3) === 0 ? value : damaged(random, value);
    return Buffer.from(dumpPayload(bytes[0] ?? 0, bytes.subarray(1))).toString('latin1');
  };
  const library = () => {
    const out = new RdbWriter(null);
    out.byte(Opcode.function2);
    out.string(Buffer.from((SCRIPT_POOLS.library as Pool)(random), 'latin1'));
    return Buffer.from(out.finish());
  };
  return {
    next() {
      if (random.int(8) === 0) {
        const policy = oneOf(random, ['FLUSH', 'APPEND', 'REPLACE']);
        return [ask(client(), ['FUNCTION', 'RESTORE', payload(library()), policy])];
      }
      const value = oneOf(random, values);
      const key = oneOf(random, keysForType(value[0] ?? 0));
      const ttlMs = oneOf(random, ['0', '0', '0', '1', '1000']);
      const restore = ['RESTORE', key, ttlMs, payload(value), 'REPLACE'];
      return [ask(client(), restore, request(), request())];
    },
  };
}
