/** Reads the arguments of valkey-cli, and of `valkey-ts cli`. Later options override earlier ones, and the command ends them. */
import { existsSync, readFileSync } from 'node:fs';
import { byteString } from './bytes/bytes.js';

const SWITCHES = [
  '-2',
  '-3',
  '-c',
  '-e',
  '-x',
  '--cluster-yes',
  '--csv',
  '--help',
  '--insecure',
  '--json',
  '--no-auth-warning',
  '--no-raw',
  '--pipe',
  '--raw',
  '--scan',
  '--tls',
  '--version',
] as const;
export const TLS_VALUES = [
  '--cacert',
  '--cacertdir',
  '--cert',
  '--key',
  '--sni',
  '--tls-groups',
] as const;
const WITH_VALUE = [
  '-a',
  '-d',
  '-h',
  '-i',
  '-n',
  '-p',
  '-r',
  '-s',
  '-t',
  '-u',
  '--cluster',
  '--cluster-replicas',
  '--count',
  '--eval',
  '--pattern',
  '--rdb',
  '--server',
  '--user',
  ...TLS_VALUES,
] as const;
export type Flag = (typeof SWITCHES)[number] | (typeof WITH_VALUE)[number];

const ALIASES: Readonly<Record<string, Flag>> = { '--pass': '-a', '-v': '--version' };
const FORMATS = {
  '--raw': 'raw',
  '--no-raw': 'numbered',
  '--json': 'json',
  '--csv': 'csv',
} as const;
const SECONDS = /^(\d+\.?\d*|\.\d+)(e-?\d+)?$/;
const NUMBERS: Partial<Record<Flag, RegExp>> = {
  '-i': SECONDS,
  '-t': SECONDS,
  '-n': /^-?\d*$/,
  '-r': /^-?\d+$/,
  '-p': /^\d+$/,
  '--cluster-replicas': /^\d+$/,
  '--count': /^-?\d+$/,
};
const URL_PARTS =
  /^(?:redis|valkey)(s?):\/\/(?:(?:([^:]*):)?(.*)@)?(?:\[(.+)\]|([^:/?]*))(?::(\d+))?(?:\/(\d*)(?:\/[^?]*)?)?(?:\?.*)?\s*$/is;

/** All texts are byte strings. */
export interface CliOptions {
  /** A switch has its own name as its value. */
  readonly flags: Partial<Record<Flag, string>>;
  /** With `--cluster`, the addresses of the nodes, which may stand between the options. */
  readonly command: readonly string[];
  readonly format: (typeof FORMATS)[keyof typeof FORMATS];
}

/** @throws {Error} When an option is unsupported or invalid. */
export function readOptions(args: readonly string[]): CliOptions {
  const command = exactArguments(args);
  const flags: CliOptions['flags'] = {};
  let format: CliOptions['format'] = process.stdout.isTTY ? 'numbered' : 'raw';
  const addresses: string[] = [];
  while (command[0]?.startsWith('-') || (command.length > 0 && '--cluster' in flags)) {
    const given = command.shift() as Flag;
    if (!given.startsWith('-')) {
      addresses.push(given);
      continue;
    }
    const flag = given === '-h' && command.length === 0 ? '--help' : (ALIASES[given] ?? given);
    const isSwitch = SWITCHES.some((one) => one === flag);
    if (!isSwitch && !WITH_VALUE.some((one) => one === flag)) throw unsupported(flag);
    const value = isSwitch ? flag : command.shift();
    if (value === undefined) throw new Error(`The option ${given} needs a value.`);
    if (flag === '--cluster' && value !== 'create') throw unsupported(`${flag} ${value}`);
    // A number that was cut from INFO ends with a carriage return.
    if (NUMBERS[flag]?.test(value.trim()) === false)
      throw new Error(`Invalid number for ${flag}: '${value}'`);
    Object.assign(flags, flag === '-u' ? flagsOfUrl(value) : { [flag]: value });
    format = FORMATS[flag as keyof typeof FORMATS] ?? format;
  }
  if (Number(flags['-p']) > 65_535) throw new Error('Invalid server port.');
  if (flags['-2'] && flags['-3']) throw new Error('Options -2 and -3 are mutually exclusive.');
  if (flags['-c'] && flags['-s']) throw new Error('Options -c and -s are mutually exclusive.');
  return { command: [...command, ...addresses], flags, format };
}

function unsupported(flag: string): Error {
  const advice = flag.startsWith('--cluster')
    ? 'It supports --cluster create. To manage a cluster, use the valkey-cli of Valkey'
    : '--help lists the supported options';
  // What follows the name may be a password.
  return new Error(
    `valkey-ts cli does not support the option '${flag.replace(/(=|^-a).+/s, '$1...')}'. ${advice}.`,
  );
}

/** Node replaces invalid UTF-8 in arguments. Linux still has the original bytes. */
function exactArguments(args: readonly string[]): string[] {
  const path = '/proc/self/cmdline';
  if (!args.some((arg) => arg.includes('\ufffd')) || !existsSync(path)) return args.map(byteString);
  return readFileSync(path, 'latin1')
    .split('\0')
    .slice(-args.length - 1, -1);
}

/** Unlike `URL`, this accepts a password with reserved characters, and a missing host. */
function flagsOfUrl(url: string): CliOptions['flags'] {
  const match = URL_PARTS.exec(url);
  if (match === null)
    throw new Error('Invalid URL for -u. Expected redis://user:password@host:port/database.');
  const [, tls, user, password, ipv6, host, port, database] = match;
  const parts = {
    '--tls': tls,
    '--user': user,
    '-a': password,
    '-h': ipv6 ?? host,
    '-p': port,
    '-n': database,
  };
  const decode = (text: string): string =>
    text.replace(/%([\da-f]{2})/gi, (_, hex: string) => Buffer.from(hex, 'hex').toString('latin1'));
  const isGiven = ([flag, text]: [string, string | undefined]): boolean =>
    Boolean(text || (flag === '-a' && user));
  return Object.fromEntries(
    Object.entries(parts)
      .filter(isGiven)
      .map(([flag, text = '']) => [flag, decode(text)]),
  );
}

export function passwordOf({ flags }: CliOptions): string | undefined {
  const variable = process.env.VALKEYCLI_AUTH ?? process.env.REDISCLI_AUTH;
  return flags['-a'] ?? (variable && byteString(variable));
}
