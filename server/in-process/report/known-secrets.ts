/** Finds the values that a report must not contain, as byte strings. */
import { readFileSync } from 'node:fs';
import { unescape as percentDecoded } from 'node:querystring';
import { byteString } from '../../../protocol/bytes/bytes.js';
import type { Config } from '../../config/config.js';
import { inputPath } from '../../config/file-path.js';
import { PARAMETERS } from '../../config/parameters/table.js';
import type { StartupPlan } from '../../startup/plan.js';
import { isSecret, looksGenerated, secretsInText } from './secret-values.js';

/** A value, and what its mark names as the reason; empty for the passwords of a server and its clients. */
export type Secret = readonly [value: string, origin: string];

export function secretsOfEnvironment(env: NodeJS.ProcessEnv): Secret[] {
  return Object.entries(env).flatMap(([name, value = '']) =>
    secretsOfSetting(name, value.trim()).map((one): Secret => [byteString(one), byteString(name)]),
  );
}

/** Passwords without a scheme before them: Go's `user:password@tcp(host)`, Oracle's `user/password@host`, and an option. */
const OTHER_PASSWORDS =
  /^[\w.-]+:(.+)@(?:tcp|unix)\(|^jdbc:oracle:\w+:\w+\/(.+)@|--(?:password|requirepass|token) +(\S+)/;

function secretsOfSetting(name: string, value: string): string[] {
  const fields = fieldsOfJson(value);
  if (fields !== null)
    return fields.flatMap(([field, text]) => secretsOfSetting(`${name}_${field}`, text));
  const inside = [
    ...secretsInText(value, true)
      .map((span) => value.slice(...span))
      .filter(({ length }) => length > 1),
    ...(OTHER_PASSWORDS.exec(value)?.slice(1) ?? []).filter(Boolean),
    // A webhook has its token in its path.
    ...(/^(?:http|ws)s?:\/\/[^/]+([^?#]*)/.exec(value)?.[1]?.split('/') ?? []).filter(
      looksGenerated,
    ),
  ];
  const isWhole =
    isSecret(name, value) && (inside.length === 0 || !/:\/\/|@(tcp|unix)\(/.test(value));
  // `Bearer token`, `base64:key`, `user:password` and a list are also used in parts.
  const parts = [...inside, ...(isWhole ? [value] : [])].flatMap((one) => [
    one,
    ...percentDecoded(one)
      .split(/[ ,:]/)
      .filter((part) => looksGenerated(part) && !part.includes('\n')),
  ]);
  const [, password] = (isWhole && /^[\w.@-]+:(\S{4,})$/.exec(value)) || [];
  return [...parts, ...inside.map((one) => percentDecoded(one)), ...(password ? [password] : [])];
}

/** The names and texts of the fields of an object or an array, at any depth. Null if it is not JSON. */
function fieldsOfJson(json: string): [string, string][] | null {
  if (!/^[[{]/.test(json)) return null;
  const fields: [string, string][] = [];
  try {
    JSON.parse(json, (field, value) => {
      if (/string|number/.test(typeof value)) fields.push([field, `${value}`.trim()]);
    });
    return fields;
  } catch {
    return null;
  }
}

/** Users keep only hashes, so their passwords come from the rules with which the server has started. */
export function secretsOfServer(current: Config, plan: StartupPlan): string[] {
  const lines = [...Object.values(plan.users).map(byteString), aclFileOf(current)];
  const rules = [
    ...lines.flatMap((line) => line.split(/[ \t\r\n]+/)),
    ...(plan.directives?.user ?? []).flat(),
  ];
  return [...[current, plan.config].flatMap(secretsOfConfig), ...rules.flatMap(passwordOfRule)];
}

/** @param indexes - From `passwordsIn`, which includes the username before a password. */
export function secretsOfRequest(words: readonly string[], indexes: readonly number[]): string[] {
  const wordAt = (i: number) => words[i] as string;
  if (words[0]?.toLowerCase() === 'acl') return indexes.map(wordAt).flatMap(passwordOfRule);
  return indexes.filter((index, i) => indexes[i + 1] !== index + 1).map(wordAt);
}

const passwordOfRule = (rule: string): string[] => (/^[<>]/.test(rule) ? [rule.slice(1)] : []);

function secretsOfConfig(config: Config): string[] {
  return [...PARAMETERS].flatMap(([name, { sensitive }]) => {
    if (name === 'rest-token') return config.values.restToken.map(({ token }) => token);
    return sensitive && name !== 'primaryuser' ? config.text(name) : [];
  });
}

function aclFileOf(config: Config): string {
  const { aclfile } = config.values;
  try {
    return aclfile === '' ? '' : readFileSync(inputPath(config, aclfile), 'latin1');
  } catch {
    // A test has deleted it. The passwords that clients have used are known from their requests.
    return '';
  }
}
