/** `notify-keyspace-events`: letters in the settings, and bits for the engine, which tests them at each event. */

import { EventClass } from '../../../datatypes/command/call.js';
import { untilZero } from '../../../protocol/bytes/bytes.js';
import { quoted } from '../../../protocol/split-words.js';
import { InvalidSetting, type Parameter } from './parameter.js';

/** The channels that events are published to. The bits do not overlap with those of `EventClass`. */
export const EventChannel = {
  keyspace: 1 << 16,
  keyevent: 1 << 17,
} as const;

/** Letters with their bits, in the order of CONFIG GET. */
const CLASSES: readonly (readonly [string, number])[] = [
  ['g', EventClass.generic],
  ['$', EventClass.string],
  ['l', EventClass.list],
  ['s', EventClass.set],
  ['h', EventClass.hash],
  ['z', EventClass.zset],
  ['x', EventClass.expired],
  ['e', EventClass.evicted],
  ['t', EventClass.stream],
  ['d', EventClass.module],
  ['p', EventClass.pathHash],
];

const ALL = CLASSES.reduce((bits, [, bit]) => bits | bit, 0);

const CHANNELS: readonly (readonly [string, number])[] = [
  ['K', EventChannel.keyspace],
  ['E', EventChannel.keyevent],
  ['m', EventClass.keyMiss],
];

const NEW_KEY = ['n', EventClass.newKey] as const;

const BY_LETTER = new Map<string, number>([...CLASSES, NEW_KEY, ...CHANNELS, ['A', ALL]]);

function letters(from: readonly (readonly [string, number])[], bits: number): string {
  return from.map(([letter, bit]) => (bits & bit ? letter : '')).join('');
}

/** The text of CONFIG GET. */
function text(bits: number): string {
  const classes = (bits & ALL) === ALL ? 'A' : letters(CLASSES, bits);
  return classes + letters([NEW_KEY, ...CHANNELS], bits);
}

/** The value is a sum of bits of `EventClass` and `EventChannel`. */
export function keyspaceEvents(): Parameter<number> {
  return {
    default: '',
    read(words) {
      if (words.length !== 1) throw new InvalidSetting('wrong number of arguments');
      let value = 0;
      for (const letter of untilZero(words[0] ?? '')) {
        const bit = BY_LETTER.get(letter);
        if (bit === undefined) {
          throw new InvalidSetting("Invalid event class character. Use 'Ag$lshzxeKEtmdnp'.");
        }
        value |= bit;
      }
      return { value, text: text(value) };
    },
    lines: ({ text: shown }) => [quoted(shown)],
  };
}
