/** Parameters whose values consist of several words or need special rules. */

import { accessSync, constants, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { parseDouble } from '../../../protocol/bytes/doubles.js';
import { fileWord, quoted } from '../../../protocol/split-words.js';
import { systemErrorText } from '../../../runtime/strerror.js';
import {
  InvalidSetting,
  LONG_MAX,
  LONG_MIN,
  type Parameter,
  type Setting,
  ULONG_MAX,
} from './parameter.js';
import { bytesText, memory, notOneOf } from './types.js';

/** Save a snapshot after `seconds`, if there were at least `changes` changes. */
export interface SavePoint {
  readonly seconds: number;
  readonly changes: number;
}

/** An empty text, as in `save ""`, is an empty list of words. */
function withoutEmptyText(words: readonly string[]): readonly string[] {
  return words.length === 1 && words[0] === '' ? [] : words;
}

/** Writes words for a parameter that takes several. The loader splits a single argument again, so that is quoted twice. */
function wordsLine(words: readonly string[]): string {
  const line = words.map(fileWord).join(' ');
  return words.length > 1 ? line : fileWord(line);
}

/** Reads an integer like C's strtoll(): allows a sign and leading zeros, and clamps to 64 bits. Null if it is none. */
function readLong(word: string): bigint | null {
  if (!/^[+-]?[0-9]+$/.test(word)) return null;
  const value = BigInt(word.replace('+', ''));
  if (value > LONG_MAX) return LONG_MAX;
  return value < LONG_MIN ? LONG_MIN : value;
}

function savePointNumber(word: string, least: bigint): bigint {
  const value = readLong(word);
  if (value === null || value < least) throw new InvalidSetting('Invalid save parameters');
  return value;
}

/** Save points, such as `900 1 300 10`: seconds and changes in turn. An empty text turns them off. */
export function savePoints(defaultValue: string): Parameter<readonly SavePoint[]> {
  const text = (points: readonly SavePoint[]) =>
    points.map(({ seconds, changes }) => `${seconds} ${changes}`).join(' ');
  return {
    default: defaultValue,
    manyWords: true,
    accumulates: true,
    alwaysWritten: true,
    read(words) {
      const numbers = withoutEmptyText(words);
      if (numbers.length % 2) throw new InvalidSetting('Invalid save parameters');
      const value: SavePoint[] = [];
      for (let i = 0; i < numbers.length; i += 2) {
        const seconds = Number(savePointNumber(numbers[i] ?? '', 1n));
        // Valkey stores the number of changes in 32 bits.
        const changes = Number(BigInt.asIntN(32, savePointNumber(numbers[i + 1] ?? '', 0n)));
        value.push({ seconds, changes });
      }
      return { value, text: text(value) };
    },
    // A number of changes that has wrapped around is negative, which `read` rejects.
    lines: ({ value }) => [
      text(value.map(({ seconds, changes }) => ({ seconds, changes: changes >>> 0 }))) || '""',
    ],
  };
}

/**
 * When to disconnect a client that does not read its replies: at once beyond `hardBytes`, or after `softSeconds` above
 * `softBytes`. 0 turns a limit off.
 */
export interface OutputBufferLimit {
  readonly hardBytes: number;
  readonly softBytes: number;
  readonly softSeconds: number;
}

export interface OutputBufferLimits {
  readonly normal: OutputBufferLimit;
  readonly replica: OutputBufferLimit;
  readonly pubsub: OutputBufferLimit;
}

const CLIENT_CLASSES: ReadonlyMap<string, keyof OutputBufferLimits> = new Map([
  ['normal', 'normal'],
  ['slave', 'replica'],
  ['replica', 'replica'],
  ['pubsub', 'pubsub'],
]);

const BAD_LIMIT = 'Error in hard, soft or soft_seconds setting in buffer limit configuration.';
const anySize = memory(0, ULONG_MAX, 0);

/** A limit with its numbers in digits, which may exceed 2^53. */
interface ExactLimit {
  readonly hard: string;
  readonly soft: string;
  readonly seconds: string;
}

type ExactLimits = Readonly<Record<keyof OutputBufferLimits, ExactLimit>>;

function sizeText(word: string): string {
  try {
    return anySize.read([word]).text;
  } catch {
    throw new InvalidSetting(BAD_LIMIT);
  }
}

function readLimit(words: readonly string[]): ExactLimit {
  const [hard = '', soft = '', seconds = ''] = words;
  const limit = { hard: sizeText(hard), soft: sizeText(soft) };
  const softSeconds = readLong(seconds);
  if (softSeconds === null || softSeconds < 0n || softSeconds === LONG_MAX) {
    throw new InvalidSetting(BAD_LIMIT);
  }
  return { ...limit, seconds: String(softSeconds) };
}

function readLimits(words: readonly string[], before: ExactLimits): ExactLimits {
  if (words.length % 4) {
    throw new InvalidSetting('Wrong number of arguments in buffer limit configuration.');
  }
  const limits = { ...before };
  for (let i = 0; i < words.length; i += 4) {
    const clientClass = CLIENT_CLASSES.get((words[i] ?? '').toLowerCase());
    if (clientClass === undefined) {
      throw new InvalidSetting('Invalid client class specified in buffer limit configuration.');
    }
    limits[clientClass] = readLimit(words.slice(i + 1, i + 4));
  }
  return limits;
}

const NO_LIMIT: ExactLimit = { hard: '0', soft: '0', seconds: '0' };
const NO_LIMITS: ExactLimits = { normal: NO_LIMIT, replica: NO_LIMIT, pubsub: NO_LIMIT };

/** @param replicaName - As in Valkey, `slave` for CONFIG GET and `replica` for the configuration file. */
function limitsTexts(
  { normal, replica, pubsub }: ExactLimits,
  replicaName: string,
  size: (text: string) => string = String,
) {
  const classes = [
    ['normal', normal] as const,
    [replicaName, replica] as const,
    ['pubsub', pubsub] as const,
  ];
  return classes.map(
    ([name, { hard, soft, seconds }]) => `${name} ${size(hard)} ${size(soft)} ${seconds}`,
  );
}

function limitOf({ hard, soft, seconds }: ExactLimit): OutputBufferLimit {
  return { hardBytes: Number(hard), softBytes: Number(soft), softSeconds: Number(seconds) };
}

/** Limits such as `normal 0 0 0 replica 256mb 64mb 60`. Classes that are not named keep their limits. */
export function outputBufferLimits(defaultValue: string): Parameter<OutputBufferLimits> {
  const exact = (text: string) => readLimits(text.split(' '), NO_LIMITS);
  return {
    default: defaultValue,
    manyWords: true,
    read(words, current) {
      const limits = readLimits(withoutEmptyText(words), current ? exact(current.text) : NO_LIMITS);
      const { normal, replica, pubsub } = limits;
      const value = { normal: limitOf(normal), replica: limitOf(replica), pubsub: limitOf(pubsub) };
      return { value, text: limitsTexts(limits, 'slave').join(' ') };
    },
    lines: ({ text }) => limitsTexts(exact(text), 'replica', (size) => bytesText(BigInt(size))),
  };
}

/** `oom-score-adj-values`: three scores, for a primary, a replica and a child process. */
export function scoreAdjustments(defaultValue: string): Parameter<readonly number[]> {
  return {
    default: defaultValue,
    manyWords: true,
    read(words) {
      const numbers = withoutEmptyText(words);
      if (numbers.length !== 3) throw new InvalidSetting('wrong number of arguments');
      const value = numbers.map((word) => {
        const score = readLong(word);
        if (score !== null && score >= -2000n && score <= 2000n) return Number(score);
        throw new InvalidSetting(
          'Invalid oom-score-adj-values, elements must be between -2000 and 2000.',
        );
      });
      return { value, text: value.join(' ') };
    },
    lines: ({ text }) => [text],
  };
}

/** Percentiles, each from 0 to 100. */
export function percentiles(defaultValue: string): Parameter<readonly number[]> {
  return {
    default: defaultValue,
    manyWords: true,
    alwaysWritten: true,
    read(words) {
      const value = withoutEmptyText(words).map((word) => {
        const percentile = parseDouble(Buffer.from(word, 'latin1'), 0, word.length);
        if (Number.isNaN(percentile)) {
          throw new InvalidSetting('Invalid latency-tracking-info-percentiles parameters');
        }
        if (percentile >= 0 && percentile <= 100) return percentile;
        throw new InvalidSetting(
          'latency-tracking-info-percentiles parameters should sit between [0.0,100.0]',
        );
      });
      return { value, text: value.map((one) => String(Number(one.toFixed(6)))).join(' ') };
    },
    lines: ({ text }) => [text === '' ? '""' : text],
  };
}

/** Addresses to listen on. `*` stands for all. One that begins with `-` is skipped if the machine does not have it. */
export function addresses(defaultValue: string, max: number) {
  const parameter: Parameter<readonly string[]> = {
    default: defaultValue,
    manyWords: true,
    alwaysApplied: true,
    read(words) {
      if (words.length > max) throw new InvalidSetting('Too many bind addresses specified.');
      const value = withoutEmptyText(words);
      return { value, text: value.join(' ') };
    },
    // Valkey writes no line for the default either.
    lines: ({ text, value }) => (text === defaultValue ? [] : [wordsLine(value)]),
  };
  return parameter;
}

/** Commands and subcommands, such as `keys config|set`, in lower case. */
export function commandNames(): Parameter<readonly string[]> {
  return {
    default: '',
    manyWords: true,
    read(words) {
      const value = words.join(' ').toLowerCase().match(/\S+/g) ?? [];
      return { value, text: value.join(' ') };
    },
    lines: ({ value }) => (value.length === 0 ? [] : [quoted(value.map(fileWord).join(' '))]),
  };
}

/** Web origins such as `https://valkey.example.com`, or a port such as `:8081` for that port of the same host. */
export function origins(): Parameter<readonly string[]> {
  const isOrigin = (word: string) =>
    /^(https?:\/\/([\w.-]+|\[[\da-f:]+\])(:\d+)?|:\d+)\/?$/i.test(word) &&
    URL.canParse(word.replace(/^:/, 'http://localhost:'));
  return {
    default: '',
    manyWords: true,
    read(words) {
      const value = withoutEmptyText(words);
      if (value.every(isOrigin)) return { value, text: value.join(' ') };
      throw new InvalidSetting('an origin must be like https://valkey.example.com:8443 or :8081');
    },
    lines: ({ text }) => (text === '' ? [] : [text]),
  };
}

/** As `origins`, or `*` for every one. */
export function originsOrAll(): Parameter<readonly string[]> {
  const listed = origins();
  return {
    ...listed,
    read: (words, ...rest) =>
      words.join(' ') === '*' ? { value: words, text: '*' } : listed.read(words, ...rest),
  };
}

export interface RestToken {
  readonly token: string;
  readonly user: string;
}

/** A valid token or user. */
export const REST_WORD = /^[!#-&(-[\]-~]+$/;

/** Tokens, each followed by its user. The last may go without, and is then that of `default`. */
export function restTokens(): Parameter<readonly RestToken[]> {
  const line = ({ token, user }: RestToken) => `${token} ${user}`;
  return {
    default: '',
    manyWords: true,
    accumulates: true,
    sensitive: true,
    read(given) {
      const words = withoutEmptyText(given);
      if (words.some((word) => !REST_WORD.test(word))) {
        throw new InvalidSetting(
          'tokens and users must be printable ASCII without quotes and backslashes',
        );
      }
      const value = words.flatMap((token, i) =>
        i % 2 === 0 ? { token, user: words[i + 1] ?? 'default' } : [],
      );
      return { value, text: value.map(line).join(' ') };
    },
    lines: ({ value }) => value.map(line),
  };
}

/** Options of SHUTDOWN, and of `shutdown-on-sigint` and `shutdown-on-sigterm`. */
export const SHUTDOWN_OPTIONS = ['save', 'nosave', 'now', 'force', 'safe', 'failover'] as const;
export type ShutdownOption = (typeof SHUTDOWN_OPTIONS)[number];

/** Options for a shutdown by signal. `default` is no option: the server saves if there are save points. */
export function shutdownOptions(): Parameter<readonly ShutdownOption[]> {
  const options: readonly string[] = SHUTDOWN_OPTIONS;
  return {
    facts: { type: 'enum', values: ['default', ...options] },
    default: 'default',
    manyWords: true,
    read(words) {
      const chosen = words.map((word) => word.toLowerCase());
      const areValid = chosen.every((word) => word === 'default' || options.includes(word));
      if (!areValid || chosen.length === 0) {
        throw new InvalidSetting(notOneOf(['default', ...options]));
      }
      if (chosen.includes('save') && chosen.includes('nosave')) {
        throw new InvalidSetting("shutdown options SAVE and NOSAVE can't be used simultaneously");
      }
      const value = SHUTDOWN_OPTIONS.filter((option) => chosen.includes(option));
      return { value, text: value.join(' ') || 'default' };
    },
    lines: ({ text }) => [text],
  };
}

/** The primary's host and port; empty for none, which is written `no one`. */
export function primaryAddress(flags: { alias: string }): Parameter<string> {
  return {
    ...flags,
    default: '',
    manyWords: true,
    immutable: true,
    read(words, current): Setting<string> {
      const [host = '', port = ''] = words;
      // Only the default may be an empty text.
      if (current === undefined && host === '') return { value: '', text: '' };
      if (words.length !== 2) throw new InvalidSetting('wrong number of arguments');
      if (host.toLowerCase() === 'no' && port.toLowerCase() === 'one')
        return { value: '', text: '' };
      if (!/^[0-9]{1,5}$/.test(port) || Number(port) > 65535) {
        throw new InvalidSetting('Invalid primary port');
      }
      return { value: `${host} ${port}`, text: `${host} ${port}` };
    },
    lines({ text }) {
      if (text === '') return [];
      const portAt = text.lastIndexOf(' ');
      const host = text.slice(0, portAt);
      return [`${/^[\w.:%-]+$/.test(host) ? host : quoted(host)}${text.slice(portAt)}`];
    },
  };
}

/**
 * The directory that relative file names start at, as an absolute path.
 *
 * The process keeps its own working directory, because several servers may share the process.
 */
export function directory(): Parameter<string> {
  return {
    default: '.',
    protected: true,
    denyLoading: true,
    read(words, current) {
      const [path = ''] = words;
      if (words.length !== 1) throw new InvalidSetting('wrong number of arguments');
      if (path === '') throw new InvalidSetting("dir can't be empty");
      const value = enterable(resolve(fromByteString(current?.text ?? ''), fromByteString(path)));
      return { value, text: value };
    },
    lines: ({ text }) => [quoted(text)],
    alwaysWritten: true,
  };
}

/** On Linux, this leads to the working directory even if that was deleted, or its parent is inaccessible. */
const WORKING_DIRECTORY = '/proc/self/cwd';

/** The default of `dir`. It need not be usable, because the configuration may name another directory. */
export function defaultDirectory(): Setting<string> {
  try {
    return directory().read([byteString(process.cwd())]);
  } catch {
    return { value: WORKING_DIRECTORY, text: WORKING_DIRECTORY };
  }
}

/** The real path of a directory, as a byte string. @throws {InvalidSetting} When this process may not enter it. */
function enterable(path: string): string {
  try {
    accessSync(`${path}/.`, constants.X_OK);
    return byteString(path.startsWith(WORKING_DIRECTORY) ? path : realpathSync(path));
  } catch (error) {
    throw new InvalidSetting(systemErrorText(error));
  }
}
