/** Generates JSON values, and requests of the JSON and Bloom modules that are mostly valid. */
import type { Random } from '../../datatypes/random.js';
import { oneOf } from './seeded.js';

export type Json = null | boolean | number | string | Json[] | { [name: string]: Json };

const NAMES = ['a', 'b', 'c', 'list', 'text', 'n'];
const TEXTS = ['', 'x', 'two words', 'é', '"\\\n', '\u{1f600}', '$.a'];

/** A value of about `size` scalars. Containers of more than about 1,000 are split into several blocks. */
export function randomJson(random: Random, size: number): Json {
  if (size <= 1) return randomScalar(random);
  const count = 1 + random.int(random.int(2) === 0 ? Math.min(size, 6) : size);
  const child = () => randomJson(random, random.int(Math.ceil((2 * size) / count)));
  if (random.int(2) === 0) return Array.from({ length: count }, child);
  return Object.fromEntries(
    Array.from({ length: count }, (_, i) => [NAMES[i] ?? `m${i}`, child()]),
  );
}

function randomScalar(random: Random): Json {
  const kind = random.int(8);
  if (kind < 3) return random.int(2000) - 1000;
  if (kind < 5) return oneOf(random, TEXTS);
  if (kind < 6) return 'long'.repeat(random.int(random.int(100) === 0 ? 3000 : 60));
  return oneOf<Json>(random, [null, true, false, 0.5, [], {}]);
}

const STEPS = [
  ...NAMES.map((name) => `.${name}`),
  ...['.*', '[*]', '[0]', '[-1]', '[1:3]', '[0,2]', '["a"]', '..n', '..list', '[?(@.n>0)]'],
];

/** A path of either language. */
export function randomPath(random: Random): string {
  const steps = Array.from({ length: random.int(3) }, () => oneOf(random, STEPS)).join('');
  return random.int(4) === 0 ? steps || '.' : `$${steps}`;
}

/** A value as a byte string. One in `largeOneIn` is large. */
export function jsonText(random: Random, largeOneIn = 30): string {
  const size = random.int(largeOneIn) === 0 ? 1500 : random.int(12);
  return Buffer.from(JSON.stringify(randomJson(random, size))).toString('latin1');
}

/** A request of the JSON module, as byte strings. */
export function jsonRequest(random: Random, key: () => string): string[] {
  const path = () => randomPath(random);
  const value = () => jsonText(random);
  const index = () => String(random.int(7) - 3);
  const document = () => `{"a":${value()},"list":[${value()}],"text":"t","n":1,"b":true}`;
  const number = () => oneOf(random, ['1', '-3', '0.5', '2.0', '1e3', '0.1', '9007199254740993']);
  const at = (name: string) => oneOf(random, [`$.${name}`, `$..${name}`, `.${name}`, path()]);
  return oneOf(random, [
    () => ['JSON.SET', key(), '$', document()],
    () => ['JSON.SET', key(), '$', document(), 'NX'],
    () => ['JSON.SET', key(), path(), value(), ...oneOf(random, [[], [], ['NX'], ['XX']])],
    () => ['JSON.MSET', key(), path(), value(), key(), path(), value()],
    () => ['JSON.MERGE', key(), path(), value()],
    () => [oneOf(random, ['JSON.DEL', 'JSON.FORGET', 'JSON.CLEAR']), key(), path()],
    () => ['JSON.ARRAPPEND', key(), at('list'), value(), value()],
    () => ['JSON.ARRINSERT', key(), at('list'), index(), value()],
    () => ['JSON.ARRPOP', key(), at('list'), index()],
    () => ['JSON.ARRTRIM', key(), at('list'), index(), index()],
    () => ['JSON.ARRINDEX', key(), at('list'), value()],
    () => ['JSON.STRAPPEND', key(), at('text'), '"more"'],
    () => [oneOf(random, ['JSON.NUMINCRBY', 'JSON.NUMMULTBY']), key(), at('n'), number()],
    () => ['JSON.TOGGLE', key(), at('b')],
    () => ['JSON.GET', key(), ...oneOf(random, [[], ['INDENT', ' '], [path()]]), path()],
    () => ['JSON.MGET', key(), key(), path()],
    () => [`JSON.${oneOf(random, READERS)}`, key(), path()],
    () => ['JSON.DEBUG', oneOf(random, ['MEMORY', 'FIELDS']), key(), path()],
  ])();
}

const READERS = ['TYPE', 'RESP', 'STRLEN', 'ARRLEN', 'OBJLEN', 'OBJKEYS'];

/** A request of the Bloom module. Capacities are small, so that filters soon scale out or are full. */
export function bloomRequest(random: Random, key: () => string): string[] {
  const item = () => `item${random.int(500)}`;
  const items = () => Array.from({ length: 1 + random.int(12) }, item);
  const capacity = () => oneOf(random, ['1', '5', '40', '300000']);
  const scaling = () => oneOf(random, [[], ['NONSCALING'], ['EXPANSION', '1'], ['EXPANSION', '3']]);
  return oneOf(random, [
    () => ['BF.ADD', key(), item()],
    () => ['BF.MADD', key(), ...items()],
    () => ['BF.RESERVE', key(), '0.001', capacity(), ...scaling()],
    () => ['BF.INSERT', key(), 'CAPACITY', capacity(), ...scaling(), 'ITEMS', ...items()],
    () => ['BF.INSERT', key(), 'NOCREATE', 'ITEMS', ...items()],
    () => ['BF.MEXISTS', key(), ...items()],
    () => [oneOf(random, ['BF.CARD', 'BF.INFO']), key()],
  ])();
}
