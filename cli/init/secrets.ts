/**
 * Keeps secrets from outside the Compose file out of the project file. A password is written only as far as the Compose
 * file has its text. The rest becomes a source that gives the same value, or else a new variable.
 */
import { relative, resolve, sep } from 'node:path';
import type { OutsideValue } from '../../project/env-syntax.js';
import {
  asOneWord,
  SourceReader,
  selectIn,
  type TextSelector,
  type ValuePart,
  type ValueSource,
} from '../../project/value-sources.js';
import { orElse } from '../../runtime/probes.js';
import type { ComposeProject } from './compose-project.js';
import type { ServiceContainer } from './container.js';
import type { ServerEntry } from './entries.js';

type Value = ValuePart | readonly ValuePart[];

/** The names under which a secret parameter may be set. */
const NAMES: Readonly<Record<string, readonly string[]>> = {
  requirepass: ['requirepass'],
  primaryauth: ['primaryauth', 'masterauth'],
};
/** How a value follows its name in arguments, a script or a Dockerfile. */
const AFTER_NAME = ['[ =]+(\\S+)', '[ =]+"(.*?)"', "[ =]+'(.*?)'", '", *"(.*?)"', ' ([^\\s"\';]+)'];
/** For the first keys of `tokens.json`, and the first passwords of a user. */
const POSITIONS = Array.from({ length: 16 }, (_, i) => `{${i + 1}}`);
const TOKENS = POSITIONS.map((count) => ({
  match: `(?:"([^"]+)"\\s*:\\s*\\{[^}]*\\}[\\s,]*)${count}`,
}));
const PASSWORD_RULE = /^[<>#!]/;
const READ_BY_IMAGE = /^(REDIS|VALKEY|SRH)_/;
const WITH_DEFAULT = /(?<!\$)\$\{(\w+):?-([^${}]*)\}/g;
const MAX_SPLITS = 8;

/** Quoting and escapes change a text on its way to the server. */
const bare = (text: string): string => text.replace(/["'\\$\s]/g, '');

export class SecretSources {
  /** The sources that the values name, for the report. */
  readonly named = new Set<string>();
  /** The variables that had to be made up, and what each stands for. */
  readonly invented = new Map<string, string>();
  private readonly cwd: string;
  private readonly readers: readonly SourceReader[];
  private readonly name: string;
  private readonly ownText: string;
  /** The plain defaults in the Compose file, by the name of their variable. */
  private readonly defaults: ReadonlyMap<string, string>;
  /** What the containers are known to read, and what they merely have. */
  private readonly used: OutsideValue[];
  private readonly unused: OutsideValue[];
  private readonly aclFiles: OutsideValue[];
  private readonly assignments: TextSelector[];

  /** @param containers - Those that make up one server. The first gives its name. */
  constructor({ cwd, runs }: ComposeProject, containers: readonly ServiceContainer[]) {
    const services = containers.map(({ service }) => service);
    const own = services.flatMap(({ ownTexts }) => [...ownTexts]).join('\0');
    const read = services.flatMap(({ outsideValues }) => [...outsideValues]);
    const others = services.flatMap(({ offeredValues }) => [...offeredValues]);
    const scripts = [own, ...read.map(({ value }) => value)].join('\0');
    const mentioned = new Set(scripts.match(/(?<=\$\{?)\w+/g));
    const isUsed = ({ env = '' }: OutsideValue) => READ_BY_IMAGE.test(env) || mentioned.has(env);
    this.cwd = cwd;
    this.readers = runs.map((env) => new SourceReader(cwd, env));
    this.name = services[0]?.name ?? '';
    this.ownText = bare(own);
    this.defaults = new Map(
      [...own.matchAll(WITH_DEFAULT)].map(([, name = '', text = '']) => [name, text]),
    );
    this.used = [...read, ...others.filter(isUsed)];
    this.unused = others.filter((one) => !isUsed(one));
    this.aclFiles = read.filter(({ value }) => containers.some((one) => one.aclTexts.has(value)));
    this.assignments = containers
      .flatMap(({ variables }) => [...variables.keys()])
      .flatMap((name) => (/^\w+$/.test(name) ? patternsAfter(`\\b${name}`) : []));
  }

  /** The server as the project file has it. */
  describe({ users, ...entry }: ServerEntry): object {
    const { config, sentinel } = entry;
    return {
      ...entry,
      config: mapValues(config, (name, value) => this.setting(name, value)),
      users: mapValues(users, (name, rules) => this.rules(name, rules)),
      sentinel: sentinel && {
        ...sentinel,
        config: mapValues(sentinel.config, (name, value) => this.setting(name, value)),
      },
    };
  }

  private setting(name: string, value: string): Value {
    if (name === 'rest-token')
      return this.joined(
        value.split(' ').map((word, i) => (i % 2 ? [word] : this.secret(word, name, TOKENS))),
      );
    const names = NAMES[name];
    if (names === undefined) return value;
    const selectors = [
      ...names.map((directive) => ({ directive })),
      ...names.flatMap(patternsAfter),
    ];
    return this.joined([this.secret(value, name, selectors)]);
  }

  private rules(user: string, rules: readonly string[]): Value {
    const text = rules.map(asOneWord).join(' ');
    if (!rules.some((rule) => PASSWORD_RULE.test(rule))) return text;
    const lines = [{ directive: `user ${user}` }, { aclUser: user }, {}];
    const whole =
      this.find(text, [{ aclUser: user }], this.aclFiles) ?? this.find(text, lines, this.used);
    if (whole) return this.joined([[whole]]);
    const start = `user\\W+${user.replace(/\W/g, '\\$&')}\\W`;
    const selectors = POSITIONS.map((count) => ({
      match: `${start}(?:.*?[>#]([^\\s"']+))${count}`,
    }));
    const words = rules.map((rule) => {
      if (!PASSWORD_RULE.test(rule)) return [rule];
      const parts = this.secret(rule.slice(1), `password of ${user}`, selectors);
      // Only a source can have a space within a password.
      if (parts.every((part) => typeof part === 'string')) return [asOneWord(rule)];
      const hasSpace = parts.some((part) => typeof part === 'string' && part.includes(' '));
      return [rule.charAt(0), ...(hasSpace ? [this.invent(`password of ${user}`)] : parts)];
    });
    return this.joined(words);
  }

  private secret(value: string, subject: string, selectors: readonly TextSelector[]): ValuePart[] {
    // Several variables often have the same password.
    const fits = ({ env = '' }: OutsideValue) =>
      Number(/master|primary/i.test(env) === (subject === 'primaryauth'));
    const used = this.used.toSorted((a, b) => fits(b) - fits(a));
    const source =
      this.find(value, [{}, ...selectors, ...this.assignments], used) ??
      // The variable is not set here, but may be in another checkout.
      [...this.defaults]
        .flatMap(([env, text]) =>
          value !== '' && text === value && /pass|secret|token|auth|pw/i.test(env)
            ? this.variable(env)
            : [],
        )
        .find((one) => this.gives(one, value)) ??
      (this.isOwn(value) ? undefined : this.find(value, [{}], this.unused));
    return source ? [source] : (this.partsOf(value, MAX_SPLITS) ?? [this.invent(subject)]);
  }

  /** Splits a password into text of the Compose file and whole values from outside. Undefined if more is left. */
  private partsOf(text: string, splits: number): ValuePart[] | undefined {
    const outside = [...this.used, ...this.unused];
    if (text === '' || outside.length === 0 || this.isOwn(text)) return [text];
    const [inner] = this.used
      .filter(({ value }) => value !== '' && text.includes(value))
      .sort((a, b) => b.value.length - a.value.length);
    if (inner === undefined) {
      const isOutside = outside.some(({ value }) => bare(value).includes(bare(text)));
      const words = text.match(/[\p{L}\p{N}]+/gu) ?? [];
      return !isOutside && words.every((word) => this.isOwn(word)) ? [text] : undefined;
    }
    const source = splits > 0 && this.sourceOf(inner);
    const at = text.indexOf(inner.value);
    const before = source && this.partsOf(text.slice(0, at), splits - 1);
    const after = before && this.partsOf(text.slice(at + inner.value.length), splits - 1);
    return after ? [...before, source, ...after] : undefined;
  }

  private isOwn(text: string): boolean {
    return this.ownText.includes(bare(text));
  }

  private find(
    value: string,
    selectors: readonly TextSelector[],
    candidates: readonly OutsideValue[],
  ): ValueSource | undefined {
    if (value === '') return undefined;
    for (const selector of selectors)
      for (const outside of candidates) {
        if (selector.match !== undefined && !outside.value.includes(value)) continue;
        const source = selectIn(outside.value, selector) === value && this.sourceOf(outside);
        const selected = source && { ...source, ...selector };
        if (selected && this.gives(selected, value)) return selected;
      }
    return undefined;
  }

  /** The simplest form that gives the value. */
  private sourceOf({ env, path, value }: OutsideValue): ValueSource | undefined {
    const forms: ValueSource[] = [];
    if (env !== undefined && (path === undefined || path === resolve(this.cwd, '.env')))
      forms.push(this.variable(env));
    if (path !== undefined) {
      const file = relative(this.cwd, path).replaceAll(sep, '/');
      // The pattern is for an `env_file` with `format: raw`.
      if (env === undefined) forms.push({ file });
      else forms.push({ env, file }, { file, match: `^${env.replace(/\W/g, '\\$&')}=(.*)` });
    }
    return forms.find((source) => this.gives(source, value));
  }

  private variable(env: string): ValueSource {
    const text = this.defaults.get(env);
    return { env, ...(text !== undefined && { default: text }) };
  }

  private gives(source: ValueSource, value: string): boolean {
    return orElse(false, () => this.readers.every((one) => one.read(source) === value));
  }

  private invent(subject: string): ValueSource {
    const base = `${this.name}_${subject}`.toUpperCase().replace(/\W/g, '_');
    let env = base;
    for (let i = 2; this.invented.has(env); i++) env = `${base}_${i}`;
    this.invented.set(env, `the ${subject} in ${this.name}`);
    return { env };
  }

  /** Puts spaces between the words, and merges adjacent texts. */
  private joined(words: readonly (readonly ValuePart[])[]): Value {
    const parts: ValuePart[] = [];
    for (const part of words.flatMap((word, i) => (i === 0 ? word : [' ', ...word]))) {
      if (typeof part !== 'string') {
        parts.push(part);
        this.named.add(part.file ?? `$${part.env}`);
      } else if (typeof parts.at(-1) === 'string') parts.push(parts.pop() + part);
      else if (part !== '') parts.push(part);
    }
    return parts.length > 1 ? parts : (parts[0] ?? '');
  }
}

function patternsAfter(name: string): TextSelector[] {
  return AFTER_NAME.map((shape) => ({ match: name + shape }));
}

function mapValues<T>(
  values: Readonly<Record<string, T>>,
  map: (name: string, value: T) => Value,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(values).map(([name, one]) => [name, map(name, one)]));
}
