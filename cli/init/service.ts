/** A Compose service, in one form whichever syntax the file uses. */
import { homedir } from 'node:os';
import { posix, resolve } from 'node:path';
import {
  type ComposeVariables,
  interpolate,
  type OutsideValue,
  readEnvFile,
} from '../../project/env-syntax.js';
import { isFile, readSmallFile } from '../../project/small-files.js';
import { composeWords } from './shell.js';
import { asList, asMap, REPLACES, type YamlMap } from './yaml-file.js';

/** What the values in one Compose file refer to. */
export interface ComposeScope {
  readonly document: YamlMap;
  readonly directory: string;
  readonly variables: ComposeVariables;
  /** Whether it came from standard input. */
  readonly isInput: boolean;
  /** Whether Compose has already looked up the names that have no value. */
  readonly isResolved: boolean;
}

/** A value as it is written. Override files and `extends` give a service several definitions. */
export interface Scoped {
  readonly value: unknown;
  readonly scope: ComposeScope;
  /** What a definition has lost on its way from a workflow. */
  readonly notes?: readonly string[];
}

/** A file or directory in the container, with its path on the host or its text. */
export interface Mount {
  readonly target: string;
  readonly source?: string;
  readonly content?: string;
  /** Set if a Dockerfile or a script puts it there. */
  readonly isCopy?: boolean;
}

export interface PortText {
  readonly text: string;
  /** With its references. */
  readonly written: string;
  readonly lookUp: (name: string) => string | undefined;
}

/** Values are interpolated when they are read, so variables that do not concern the server need not be set. */
export class ComposeService {
  readonly name: string;
  /** What could not be translated. */
  readonly notes: Set<string>;
  /** The required variables that are not set. */
  readonly missing = new Set<string>();
  /** The texts that were read from its Compose files, which may be written to the project file. */
  readonly ownTexts = new Set<string>();
  /** The variables and files that were read for it. */
  readonly outsideValues = new Set<OutsideValue>();
  /** Values that its container may have without reading them. */
  readonly offeredValues = new Set<OutsideValue>();
  /** The first line of an `env_file` that Compose rejects. */
  rejection: Error | undefined;
  /** The names that other services give it in `links`. */
  readonly linkAliases: string[] = [];
  private readonly definitions: readonly Scoped[];
  private readonly documents: readonly Scoped[];

  /** @param documents - Those of the whole project, for its `configs` and `secrets`. */
  constructor(name: string, definitions: readonly Scoped[], documents: readonly Scoped[]) {
    this.name = name;
    this.definitions = definitions;
    this.documents = documents;
    this.notes = new Set(definitions.flatMap(({ notes }) => notes ?? []));
  }

  /** The scalar at a path of keys; empty if there is none. */
  text(...keys: string[]): string {
    return this.lastText(valuesAt(this.definitions, keys));
  }

  texts(key: string): string[] {
    return this.items(key).map((item) => this.textOf(item));
  }

  /** The number of containers; empty by default. */
  scale(): string {
    return this.text('deploy', 'replicas') || this.text('scale');
  }

  /** Undefined if the image decides. */
  command(key: 'command' | 'entrypoint'): string[] | undefined {
    const last = valuesAt(this.definitions, [key]).at(-1);
    // Unlike with other keys, a later null replaces a value.
    if (last === undefined || last.value === null) return undefined;
    if (Array.isArray(last.value)) return itemsOf(last).map((item) => this.textOf(item));
    return composeWords(this.textOf(last), () =>
      this.notes.add(`Compose ends its ${key} at the first ; & | < or > outside quotes`),
    );
  }

  buildContext(): string | undefined {
    const builds = valuesAt(this.definitions, ['build']).filter(({ value }) => value !== null);
    const contexts = builds.flatMap((one) =>
      typeof one.value === 'string' ? one : valuesAt([one], ['context']),
    );
    const { scope } = contexts.at(-1) ?? builds[0] ?? {};
    return scope && resolve(scope.directory, this.lastText(contexts));
  }

  /** The names and IP addresses by which other containers reach it. */
  hosts(): string[] {
    const onNetworks = valuesAt(this.definitions, ['networks']).flatMap(({ value, scope }) =>
      Object.values(asMap(value))
        .map(asMap)
        .flatMap((network) => [...asList(network.aliases), network.ipv4_address])
        .map((host) => this.textOf({ value: host, scope })),
    );
    const own = [this.name, this.text('container_name'), this.text('hostname')];
    return [...own, ...onNetworks, ...this.linkAliases].filter(Boolean);
  }

  /** In the short syntax. */
  ports(): PortText[] {
    return this.items('ports').map(({ value, scope }) => {
      const part = (key: string) => asMap(value)[key] ?? '';
      const written =
        typeof value === 'string'
          ? value
          : `${part('host_ip')}:${part('published')}:${part('target')}/${part('protocol')}`;
      const lookUp = (name: string) => scope.variables.get(name)?.value;
      const text = this.textOf({ value: written, scope }).replace(/\/$/, '/tcp');
      return { text, written, lookUp };
    });
  }

  /** A mapping, or a list of `NAME=value`. A name alone takes the value of that variable, or else has none. */
  pairs(...keys: string[]): Map<string, string | undefined> {
    const pairs = new Map<string, string | undefined>();
    const listed = new Set<string>();
    for (const item of this.items(...keys)) {
      const { scope, value } = item;
      const inherited = (name: string) => (scope.isResolved ? undefined : this.lookUp(name, scope));
      if (typeof value === 'string') {
        const [name = '', text = inherited(name)] = this.textOf(item).split(/=(.*)/s);
        pairs.set(name, text);
        listed.add(name);
      }
      for (const [key, given] of Object.entries(asMap(value))) {
        const name = key.replace(REPLACES, '');
        if (given !== null) pairs.set(name, this.textOf(item, key));
        else if (name === key) pairs.set(name, inherited(name));
        // Compose does not find the name in a list.
        else if (!listed.has(name)) pairs.delete(name);
      }
    }
    return pairs;
  }

  environment(): [string, string][] {
    const given = this.pairs('environment');
    const inFiles = new Map<string, OutsideValue>();
    for (const item of this.items('env_file')) {
      const file = this.textOf(item) || this.textOf(item, 'path');
      const path = resolve(item.scope.directory, file);
      const outer = (name: string) => this.lookUp(name, item.scope) ?? given.get(name);
      if (isFile(path)) {
        const rejection = readEnvFile(
          path,
          inFiles,
          outer,
          this.textOf(item, 'format') === 'raw' ? 'raw' : 'compose',
        );
        this.rejection ??= rejection;
      } else this.notes.add(`the env_file ${file} is missing`);
    }
    for (const variable of inFiles.values()) this.offeredValues.add(variable);
    const names = new Set([...inFiles.keys(), ...given.keys()]);
    return [...names].map((name) => [
      name,
      (given.has(name) ? given.get(name) : inFiles.get(name)?.value) ?? '',
    ]);
  }

  /** A later one replaces an earlier one with the same target. */
  mounts(): Mount[] {
    const volumes = this.items('volumes').map((item) => {
      const [, source = this.textOf(item, 'source'), target = this.textOf(item, 'target')] =
        /^(.+?):(\/[^:]*)(?::[\w,]+)?$/.exec(this.textOf(item)) ?? [];
      const isNamed = /^\w[\w.-]*$/.test(source) && this.textOf(item, 'type') !== 'bind';
      const path = resolve(item.scope.directory, source.replace(/^~/, homedir));
      return isNamed || source === '' ? { target } : { target, source: path };
    });
    if (this.items('volumes_from').length > 0) this.notes.add('the files of its volumes_from');
    const all = [
      ...volumes.filter(({ target }) => target !== ''),
      ...this.declaredFiles('configs', '/'),
      ...this.declaredFiles('secrets', '/run/secrets'),
    ];
    const unique = new Map(all.map((mount) => [posix.resolve(mount.target), mount]));
    // Docker mounts a directory before what is inside it.
    return [...unique.values()].sort((a, b) => a.target.length - b.target.length);
  }

  /** Reads a file of the host, which may have its secrets. */
  readFile(path: string): string {
    const text = readSmallFile(path);
    if (![...this.outsideValues].some((one) => one.path === path && one.env === undefined))
      this.outsideValues.add({ value: text.trim(), path });
    return text;
  }

  private declaredFiles(key: string, directory: string): Mount[] {
    return this.items(key).map((item) => {
      const name = this.textOf(item) || this.textOf(item, 'source');
      const part = (field: string) => valuesAt(this.documents, [key, name, field]);
      const target = posix.resolve(directory, this.textOf(item, 'target') || name);
      const content =
        this.lastText(part('content')) ||
        this.lookUp(this.lastText(part('environment')), item.scope);
      const { scope } = part('file').at(-1) ?? item;
      return content
        ? { target, content }
        : { target, source: resolve(scope.directory, this.lastText(part('file'))) };
    });
  }

  private items(...keys: string[]): Scoped[] {
    return valuesAt(this.definitions, keys).flatMap(itemsOf);
  }

  private lastText(values: readonly Scoped[]): string {
    const last = values.findLast(({ value }) => value !== null);
    return last ? this.textOf(last) : '';
  }

  private textOf({ value, scope }: Scoped, key?: string): string {
    const text = key === undefined ? value : asMap(value)[key];
    const onMissing = (name: string, isRequired: boolean) => {
      if (isRequired) this.missing.add(name);
      // Other names are probably the rest of a password with a dollar sign.
      const shown = /^[A-Z_]+$|_/.test(name) ? `the variable ${name}` : 'a variable';
      this.notes.add(`${shown} is not set, and is read as empty`);
    };
    if (typeof text !== 'string') return '';
    if (!scope.isInput) this.ownTexts.add(text);
    return interpolate(text, (name) => this.lookUp(name, scope), onMissing);
  }

  private lookUp(name: string, { variables }: ComposeScope): string | undefined {
    const variable = variables.get(name);
    if (variable?.env !== undefined) this.outsideValues.add(variable);
    else if (variable !== undefined) this.ownTexts.add(variable.value);
    return variable?.value;
  }
}

function itemsOf({ value, scope }: Scoped): Scoped[] {
  return asList(value).map((item) => ({ value: item, scope }));
}

/** What each definition gives a path of keys, from the last one that replaces the others. */
function valuesAt(
  definitions: readonly Scoped[],
  [key, ...keys]: readonly string[],
): readonly Scoped[] {
  if (key === undefined) return definitions;
  const first = definitions.findLastIndex(({ value }) => key + REPLACES in asMap(value));
  const values = definitions.slice(Math.max(first, 0)).flatMap(({ value, scope }) => {
    const { [key]: merged, [key + REPLACES]: given = merged } = asMap(value);
    return given === undefined ? [] : { value: given, scope };
  });
  return valuesAt(values, keys);
}
