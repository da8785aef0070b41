/** Finds the values that a report must not contain, as byte strings. */
import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { unescape as percentDecoded } from 'node:querystring';
import { byteString } from '../../protocol/bytes/bytes.js';
import type { Config } from '../../server/config/config.js';
import { inputPath } from '../../server/config/file-path.js';
import { PARAMETERS } from '../../server/config/parameters/table.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import type { Variable } from './env-file-values.js';
import { isSecret, secretsInText } from './secret-values.js';
import { RUN_BYTES } from './value-index.js';
import { hasOnlyWordsAndNumbers } from './wording.js';

/** `origin` is what its mark names as the reason; empty for the passwords of a server and its clients. */
export type Secret = readonly [value: string, origin: string, isCertain: boolean];

/** To hide a word that is in any test would give it away, and make the report hard to read. */
const STAND_IN =
  /^(test(ing|s)?|dev|ci|local(host)?|app|db|default|example|pass(word)?|secret|token|key|root|admin|guest|user|postgres|mysql|redis|valkey)$/i;
/** A value of 6 to 11 bytes, or such a part of a longer one. */
const SHORT_PART = /^.{6,11}$|(?<![^\s:=@,;/"{}&?])[^\s:=@,;/"{}&?]{6,11}(?![^\s:=@,;/"{}&?])/g;
/** Words, or a number. */
const PLAIN = /^([\p{L}\s_.:/-]*|[\d.:-]*)$/u;
const ENCODED = /[\w+/-]{12,}/g;
const MAX_NESTING = 3;

/**
 * Long values, whatever their names. Of shorter values and parts, those that are not plain or have a secret's name.
 *
 * @param project - Its directory. That, and the paths of other files, are no secrets.
 */
export function secretsOfVariables(variables: readonly Variable[], project = ''): Secret[] {
  const distinct = new Map(variables.map((one) => [one.join('='), one]));
  return [...distinct.values()].flatMap(([name, text]) => {
    const value = text.trim();
    const secrets = secretsOfValue(name, value, 0);
    const isPath = project.includes(value) || (isAbsolute(value) && existsSync(value));
    return isPath ? secrets.filter(([, , isCertain]) => isCertain) : secrets;
  });
}

function secretsOfValue(name: string, value: string, depth: number): Secret[] {
  const origin = byteString(name);
  const isOdd = (part: string) =>
    !PLAIN.test(part) && (part === value || !hasOnlyWordsAndNumbers(part));
  // These are values of their own, which may be used without the rest.
  const parts = [
    value,
    ...value.split(/\r?\n/),
    ...(fieldsOfJson(value) ?? []).map(([, text]) => text),
  ];
  const possible = [
    ...new Set(
      parts.map((part) => part.trim()).filter((part) => Buffer.byteLength(part) >= RUN_BYTES),
    ),
    ...(value.match(SHORT_PART) ?? []).filter(isOdd),
  ];
  const decoded = (depth < MAX_NESTING ? (value.match(ENCODED) ?? []) : []).flatMap(
    (run): Secret[] => {
      const bytes = Buffer.from(run, /^([\da-f]{2})+$/i.test(run) ? 'hex' : 'base64');
      if (isUtf8(bytes)) return secretsOfValue(name, bytes.toString(), depth + 1);
      return bytes.length >= RUN_BYTES ? [[bytes.toString('latin1'), origin, false]] : [];
    },
  );
  const marked = (texts: string[], isCertain: boolean) =>
    texts
      .map(byteString)
      .filter(isWorthHiding)
      .map((text): Secret => [text, origin, isCertain]);
  return [...marked(secretsOfSetting(name, value), true), ...marked(possible, false), ...decoded];
}

export const isWorthHiding = (secret: string): boolean => !STAND_IN.test(secret);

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
  ];
  const isWhole =
    isSecret(name, value) && (inside.length === 0 || !/:\/\/|@(tcp|unix)\(/.test(value));
  // `Bearer token` and `user:password` are also used in parts.
  const [, last] = (isWhole && /^(?:Bearer |Basic |[\w.@-]+:)(\S{4,})$/.exec(value)) || [];
  const listed = isWhole ? value.split(/[,;]/).filter(({ length }) => length >= RUN_BYTES) : [];
  const parts = [...inside, ...inside.map((one) => percentDecoded(one))];
  return [...parts, ...(isWhole ? [value] : []), ...(last ? [last] : []), ...listed];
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
