/** The values of `valkey-ts.config.json` that name their source, a variable or a file, so that it has no secret. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { aclLineWords, contentLines } from '../persistence/text-file.js';
import { byteString, fromByteString } from '../protocol/bytes/bytes.js';
import { lineWords } from '../protocol/split-words.js';
import type { Env } from '../redirect/variables.js';
import { type OutsideValue, readEnvFile } from './env-syntax.js';
import { readSmallFile, resetTextCount } from './small-files.js';

/** At most one of them selects a part of a source's text. */
export interface TextSelector {
  /** The first words of a line of configuration, such as `requirepass` or `user app`. */
  readonly directive?: string;
  /** The name of a user in an ACL file. */
  readonly aclUser?: string;
  /** A regular expression with a group. */
  readonly match?: string;
}

/** A variable, a file, or a variable in that file. */
export interface ValueSource extends TextSelector {
  readonly env?: string;
  readonly file?: string;
  /** For a variable that is missing or empty, as in `${NAME:-default}`. */
  readonly default?: string;
}

export type ValuePart = string | ValueSource;

export class SourceReader {
  private readonly directory: string;
  private readonly env: Env;

  /** @param directory - That of the project file. */
  constructor(directory: string, env: Env) {
    this.directory = directory;
    this.env = env;
  }

  text(parts: readonly ValuePart[]): string {
    return parts.map((part) => (typeof part === 'string' ? part : this.read(part))).join('');
  }

  /** As `text`, for a user. A source that continues a password cannot add rules. */
  rules(parts: readonly ValuePart[]): string {
    const words = [''];
    for (const part of parts) {
      const last = words.pop() as string;
      const text = this.text([part]);
      if (typeof part !== 'string' && /^[<>]/.test(last)) words.push(last + text);
      else for (const [i, word] of text.split(' ').entries()) words.push(i ? word : last + word);
    }
    return words.map(asOneWord).join(' ');
  }

  /** @throws {Error} When it is missing. The message names the source, and has none of its text. */
  read(source: ValueSource): string {
    const { aclUser, directive, env, file } = source;
    const variable = `the variable ${env}`;
    const given = this.textOf(source);
    const text = given || (source.default ?? given);
    if (text === undefined)
      throw new Error(`${variable} is not set in ${file ?? 'the environment or in .env'}`);
    const value = selectIn(text, source);
    if (value !== undefined) return value;
    const start = aclUser === undefined ? directive : `user ${aclUser}`;
    const wanted = start === undefined ? 'match for its pattern' : `line '${start}'`;
    throw new Error(`${env === undefined ? file : variable} has no ${wanted}`);
  }

  private textOf({ env, file }: ValueSource): string | undefined {
    if (file === undefined) return this.variable(env as string);
    const path = resolve(this.directory, file);
    resetTextCount();
    if (env === undefined) return readSmallFile(path).trim();
    const variables = new Map<string, OutsideValue>();
    const rejection = readEnvFile(path, variables, (name) => this.variable(name));
    if (rejection) throw rejection;
    return variables.get(env)?.value;
  }

  private variable(name: string): string | undefined {
    return Object.hasOwn(this.env, name) ? this.env[name] : undefined;
  }
}

/** Undefined if the text does not have that part. Of several lines, the last counts. */
export function selectIn(
  text: string,
  { aclUser, directive, match }: TextSelector,
): string | undefined {
  if (match !== undefined) return new RegExp(match, 'm').exec(text)?.[1];
  const start = aclUser === undefined ? directive?.split(' ') : ['user', aclUser];
  if (start === undefined) return text;
  const split = aclUser === undefined ? lineWords : aclLineWords;
  const name = start[0]?.toLowerCase();
  const values = contentLines(byteString(text))
    .map((line) => split(line.text)?.map(fromByteString) ?? [])
    .findLast((words) =>
      start.every((word, i) => (i === 0 ? words[0]?.toLowerCase() === name : words[i] === word)),
    )
    ?.slice(start.length);
  return (name === 'user' ? values?.map(asOneWord) : values)?.join(' ');
}

/** The rules in `users` have no quoting, so a password with a space becomes its hash. */
export function asOneWord(rule: string): string {
  return /^[<>].* /s.test(rule) ? asHashRule(rule) : rule;
}

/** @param rule - `>password` or `<password`. */
export function asHashRule(rule: string): string {
  // An import would delay the startup of each process with the preset.
  const crypto: typeof import('node:crypto') = createRequire(process.execPath)('node:crypto');
  const hash = crypto.createHash('sha256').update(rule.slice(1)).digest('hex');
  return `${rule.startsWith('>') ? '#' : '!'}${hash}`;
}
