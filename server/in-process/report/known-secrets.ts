/** Finds the values that a report must not contain, as byte strings. */
import { readFileSync } from 'node:fs';
import { unescape as percentDecoded } from 'node:querystring';
import { byteString } from '../../../protocol/bytes/bytes.js';
import type { Config } from '../../config/config.js';
import { filePath } from '../../config/file-path.js';
import { PARAMETERS } from '../../config/parameters/table.js';
import type { StartupPlan } from '../../startup/plan.js';

const SECRET_NAME =
  /SECRET|PASSW|PASSPHRASE|CREDENTIAL|_PWD|(TOKENS?|KEYS?|(?<!BY)PASS|AUTH|AUTHORIZATION)(_|\d|$)|(^|_)(PAT|PW|DSN|JWT|SALT|COOKIE|PRIVATE|WEBHOOK)(_|$)/i;
/** These variables describe a secret, or the keys of a database. */
const HARMLESS_NAME = /_(FILE|PATH|DIR|SOCK|PREFIX|TTL|HOST|PORT)$/i;
/** To replace these would hide much, and protect nothing. */
const HARMLESS_VALUE = /^(.{0,3}|true|false|null|none)$/i;

export function secretsOfEnvironment(env: NodeJS.ProcessEnv): string[] {
  const values = Object.entries(env).flatMap(([name, value = '']) => {
    const [, inUrl = ''] = /:\/\/[^\s:/@]*:([^\s/]+)@/.exec(value) ?? [];
    const isSecret = SECRET_NAME.test(name.replace(/valkey/gi, '')) && !HARMLESS_NAME.test(name);
    return [isSecret ? value.trim() : '', inUrl, percentDecoded(inUrl)];
  });
  return values.filter((value) => !HARMLESS_VALUE.test(value)).map(byteString);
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

function aclFileOf({ values }: Config): string {
  try {
    return values.aclfile === '' ? '' : readFileSync(filePath(values, values.aclfile), 'latin1');
  } catch {
    // A test has deleted it. The passwords that clients have used are known from their requests.
    return '';
  }
}
