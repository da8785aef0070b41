/** Requests of the modules but Search, often with a damaged document, path or payload. */
import { damaged } from '../../helpers/damage.js';
import { dumpPayload } from '../../helpers/dump-payload.js';
import {
  bloomRequest,
  jsonRequest,
  randomPath,
  seriesRequest,
  sketchRequest,
} from '../../helpers/module-requests.js';
import { oneOf } from '../../helpers/one-of.js';
import type { Attacker, Means } from '../attackers.js';
import { ask, type Words } from '../step.js';

const PIECES = [
  ...['[', ']', '(', ')', '{', '}', '"', "'", '\\', ',', ':', '.', '..', '*', '$', '@', '?', '-'],
  ...['&&', '||', '==', '<', '\\ud800', '\\u00', '\0', '\xff', '1e999', '5e-324', '9'.repeat(25)],
];
const SETTINGS = ['json.max-path-limit', 'json.max-document-size', 'bf.bloom-capacity'];

/** The argument of BF.LOAD for an empty filter of 64 bits. */
function filterData(): Buffer {
  const data = Buffer.alloc(30 + 8 + 53 + 16);
  data[0] = 1;
  data.writeUInt32LE(2, 1);
  data.writeDoubleLE(0.01, 5);
  data.writeDoubleLE(0.5, 13);
  data[22] = 1;
  data[30] = 53;
  // The bitmap's header: version, bytes of bits, number of hashes.
  data[38] = 1;
  data[39] = 8;
  data[47] = 7;
  data[99] = 6;
  return data;
}

export function moduleAttacker({ random, client, moduleValues }: Means): Attacker {
  const anyKey = () =>
    oneOf(random, ['j1', 'j2', 'b1', 'b2', 'l1', 's1', 's2', 'cf1', 'cms1', 'topk1', 'tdigest1']);
  const keyOf = (prefix: string) => () =>
    random.int(10) === 0 ? anyKey() : `${prefix}${1 + random.int(2)}`;
  const sometimesDamaged = (bytes: Buffer) => (random.int(3) > 0 ? damaged(random, bytes) : bytes);
  const malformed = (word: string) => {
    if (random.int(3) === 0) return damaged(random, Buffer.from(word, 'latin1')).toString('latin1');
    const at = random.int(word.length + 1);
    const piece = oneOf(random, [...PIECES, randomPath(random).slice(1)]);
    const times = oneOf(random, [1, 1, 1, 2, 30, 3000]);
    return word.slice(0, at) + piece.repeat(times) + word.slice(at + random.int(2));
  };
  const others = [
    () => bloomRequest(random, keyOf('b')),
    () => seriesRequest(random, keyOf('s')),
    () => sketchRequest(random, (kind) => keyOf(kind)()),
  ];
  const request = (): Words => {
    const words = random.int(5) < 2 ? jsonRequest(random, keyOf('j')) : oneOf(random, others)();
    if (random.int(20) === 0) return words.slice(0, 1 + random.int(words.length));
    return words.map((word, i) => (i > 1 && random.int(6) === 0 ? malformed(word) : word));
  };
  const restore = (): Words => {
    const bytes = sometimesDamaged(oneOf(random, moduleValues));
    const payload = Buffer.from(dumpPayload(bytes[0] ?? 0, bytes.subarray(1)));
    return ['RESTORE', anyKey(), '0', payload.toString('latin1'), 'REPLACE'];
  };
  const other = (): Words[] =>
    oneOf(random, [
      () => [restore()],
      () => [restore()],
      () => [
        ['DEL', 'b1'],
        ['BF.LOAD', 'b1', sometimesDamaged(filterData()).toString('latin1')],
      ],
      () => [[oneOf(random, ['BF.LOADCHUNK', 'CF.LOADCHUNK']), anyKey(), '1', restore()[3]]],
      () => [['COPY', anyKey(), anyKey(), 'REPLACE']],
      () => [['CONFIG', 'SET', oneOf(random, SETTINGS), oneOf(random, ['0', '3', '128', '9999'])]],
      () => [oneOf(random, [['BGSAVE'], ['DEBUG', 'RELOAD'], ['DEBUG', 'DIGEST']])],
    ])();
  return {
    next: () => [ask(client(), ...(random.int(3) === 0 ? other() : []), request(), request())],
  };
}
