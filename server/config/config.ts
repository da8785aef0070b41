/**
 * The settings of one server: values for the engine, texts for clients and for the configuration file.
 *
 * `values` is an object of fixed shape, so hot paths read a setting with one load. Everything else here is for cold
 * paths. CONFIG SET changes settings through `set`: all of them or none, and listeners may refuse. The configuration
 * file and the command line use `load`, before the server starts.
 */

import { globMatch, latin1 } from '../../protocol/bytes/bytes.js';
import { LOADING } from '../../protocol/refusals/persistence.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { configSetFailed, unknownParameter } from '../../protocol/refusals/server.js';
import { InvalidSetting, type Parameter, type Setting } from './parameters/parameter.js';
import {
  ALL_NAMES,
  type ConfigValues,
  fieldName,
  PARAMETERS,
  type ParameterName,
  parameterNamed,
} from './parameters/table.js';

/**
 * Called after settings changed; reads the new ones from `values`.
 *
 * @returns Why a new value cannot be used; undefined to accept it. A reason undoes the whole CONFIG SET, and listeners
 *   that had accepted are called again.
 */
export type ChangeListener = () => string | undefined;

/** The state of the server, and the rights of the client, at a CONFIG SET. */
export interface SetOptions {
  /** Whether a data set is being loaded: some parameters must not change then. */
  readonly loading?: boolean;
  /** Whether `enable-protected-configs` lets this client change protected parameters. */
  readonly protectedAllowed?: boolean;
}

/** One parameter of a CONFIG SET. */
interface Change {
  readonly name: ParameterName;
  /** The name or alias that the client used, in lower case; error messages repeat it. */
  readonly givenName: string;
  readonly value: string;
}

const NO_FOLDER: Setting<string> = { value: '', text: '' };

/** A copy of all settings. */
export type Settings = ReadonlyMap<ParameterName, Setting<unknown>>;

export class Config {
  /** The current values. Keep a reference to this object, not copies of its fields. */
  readonly values: ConfigValues;
  /** The configuration file that CONFIG REWRITE writes, as an absolute path; undefined when there is none. */
  file: string | undefined;
  /** Parameters whose lines CONFIG REWRITE leaves alone: `--shards` sets them for each node that shares the file. */
  notRewritten: readonly ParameterName[] = [];

  private readonly current: Map<ParameterName, Setting<unknown>>;
  private readonly defaults: ReadonlyMap<ParameterName, Setting<unknown>>;
  private readonly listeners = new Map<ParameterName, ChangeListener>();
  /** Grows with each change of a setting. */
  revision = 0;

  /** @param workingDirectory - The default of `dir`, an absolute path. */
  constructor(workingDirectory = process.cwd()) {
    this.current = new Map(DEFAULTS.settings);
    // The copy gets a fixed shape. V8 keeps an object that grew by 200 fields as a hash table, which is slower to read.
    this.values = { ...DEFAULTS.values } as ConfigValues;
    this.override('dir', Buffer.from(workingDirectory).toString('latin1'));
    this.defaults = new Map(this.current);
  }

  /** Whether `--shards` has started this server. */
  get isShardNode(): boolean {
    return this.notRewritten.length > 0;
  }

  /** The text that CONFIG GET shows for a parameter. */
  text(name: ParameterName): string {
    return this.settingOf(name).text;
  }

  /** The text of a parameter that holds a path, decoded from UTF-8 as `node:fs` needs it. */
  path(name: ParameterName): string {
    return Buffer.from(this.text(name), 'latin1').toString();
  }

  /** Whether a parameter has its default value. */
  isDefault(name: ParameterName): boolean {
    return this.text(name) === this.defaults.get(name)?.text;
  }

  /** The lines of a configuration file for this parameter, without its name. `isDefault`: the line may be left out. */
  lines(name: ParameterName): { readonly text: string; readonly isDefault: boolean }[] {
    const parameter = parameterOf(name);
    const defaultLines = parameter.lines(this.defaults.get(name) ?? this.settingOf(name));
    return parameter.lines(this.settingOf(name)).map((text, i) => ({
      text,
      isDefault: !parameter.alwaysWritten && text === defaultLines[i],
    }));
  }

  /**
   * Finds settings by name or glob pattern, case-insensitively: CONFIG GET.
   *
   * @returns Names with their texts, sorted by name. A plain name is returned as the client spelled it.
   */
  get(patterns: readonly string[]): [name: string, text: string][] {
    const found = new Map<string, [givenName: string, name: ParameterName]>();
    for (const pattern of patterns) {
      for (const givenName of /[*?[]/.test(pattern) ? namesLike(pattern) : [pattern]) {
        const name = parameterNamed(givenName);
        const key = givenName.toLowerCase();
        if (name !== undefined && !found.has(key)) found.set(key, [givenName, name]);
      }
    }
    const sorted = [...found.values()].sort(([a], [b]) => (a < b ? -1 : 1));
    return sorted.map(([givenName, name]) => [givenName, this.text(name)]);
  }

  /** Calls `listener` when any of these parameters changed, once for each CONFIG SET. */
  onChange(names: ParameterName | readonly ParameterName[], listener: ChangeListener): void {
    for (const name of typeof names === 'string' ? [names] : names) {
      if (this.listeners.has(name)) {
        throw new Error(
          `Cannot listen to ${name}: a parameter has one listener: it has one already`,
        );
      }
      this.listeners.set(name, listener);
    }
  }

  /**
   * Changes all of these settings or none: CONFIG SET.
   *
   * @param pairs - Names or aliases, in any case, each with the argument after it.
   * @returns The error reply; undefined when the settings were changed.
   */
  set(
    pairs: readonly (readonly [name: string, value: string])[],
    options: SetOptions = {},
  ): Refusal | undefined {
    const changes: Change[] = [];
    for (const [given, value] of pairs) {
      const name = parameterNamed(given);
      if (name === undefined) return unknownParameter(given);
      const change = { name, givenName: given.toLowerCase(), value };
      if (options.loading && parameterOf(name).denyLoading) return LOADING;
      const reason = reasonToRefuse(change, changes, options);
      if (reason !== undefined) return configSetFailed(given, reason);
      changes.push(change);
    }
    return this.applyAll(changes);
  }

  /**
   * Sets a parameter to the words of a line of the configuration file or command line. Calls no listener.
   *
   * @throws {InvalidSetting} When the words are not valid for the parameter.
   */
  load(name: ParameterName, words: readonly string[]): void {
    const parameter = parameterOf(name);
    this.put(name, parameter.read(words, this.settingOf(name)));
  }

  /**
   * Sets a parameter without checks of its flags and without calling listeners: for settings that the server changes
   * itself, such as `maxclients` when the system allows fewer open files.
   */
  override(name: ParameterName, text: string): void {
    const parameter = parameterOf(name);
    this.put(name, parameter.read(wordsOf(parameter, text), this.settingOf(name)));
  }

  /** A copy of all settings, for `restore`. */
  settings(): Settings {
    return new Map(this.current);
  }

  /** Sets all settings back to an earlier copy and calls the listeners; they cannot refuse. */
  restore(settings: Settings): void {
    const listeners = new Set<ChangeListener>();
    for (const [name, setting] of settings) {
      if (this.settingOf(name) === setting) continue;
      this.put(name, setting);
      const listener = this.listeners.get(name);
      if (listener !== undefined) listeners.add(listener);
    }
    for (const listener of listeners) listener();
  }

  private settingOf(name: ParameterName): Setting<unknown> {
    const setting = this.current.get(name);
    if (setting === undefined) throw new Error(`Cannot find the setting of ${name}`);
    return setting;
  }

  private put(name: ParameterName, setting: Setting<unknown>): void {
    this.revision++;
    this.current.set(name, setting);
    Object.assign(this.values, { [fieldName(name)]: setting.value });
  }

  private applyAll(changes: readonly Change[]): Refusal | undefined {
    const before = new Map(this.current);
    const listeners = new Map<ChangeListener, Change>();
    for (const change of changes) {
      try {
        this.applyOne(change, listeners);
      } catch (error) {
        this.rollBack(before);
        if (error instanceof InvalidSetting)
          return configSetFailed(change.givenName, error.message);
        throw error;
      }
    }
    return this.notify(listeners, before);
  }

  /** Adds the parameter's listener to `listeners`, with the first change that it is to be called for. */
  private applyOne(change: Change, listeners: Map<ChangeListener, Change>): void {
    const parameter = parameterOf(change.name);
    const current = this.settingOf(change.name);
    const setting = parameter.read(wordsOf(parameter, change.value), current);
    if (setting.text === current.text && !parameter.alwaysApplied) return;
    if (parameter.refused !== undefined) throw new InvalidSetting(parameter.refused);
    this.put(change.name, setting);
    const listener = this.listeners.get(change.name);
    if (listener !== undefined && !listeners.has(listener)) listeners.set(listener, change);
  }

  private notify(
    listeners: ReadonlyMap<ChangeListener, Change>,
    before: ReadonlyMap<ParameterName, Setting<unknown>>,
  ): Refusal | undefined {
    const accepted: ChangeListener[] = [];
    for (const [listener, change] of listeners) {
      const reason = listener();
      if (reason !== undefined) {
        this.rollBack(before);
        for (const other of accepted) other();
        return configSetFailed(change.givenName, reason);
      }
      accepted.push(listener);
    }
    return undefined;
  }

  private rollBack(before: ReadonlyMap<ParameterName, Setting<unknown>>): void {
    for (const [name, setting] of before) {
      if (this.settingOf(name) !== setting) this.put(name, setting);
    }
  }
}

function parameterOf(name: ParameterName): Parameter<unknown> {
  const parameter = PARAMETERS.get(name);
  if (parameter === undefined) throw new Error(`Cannot find the parameter ${name}`);
  return parameter;
}

/** The names and aliases that match a glob pattern. */
function namesLike(pattern: string): string[] {
  const glob = latin1(pattern);
  return ALL_NAMES.filter((name) => {
    const parameter = parameterNamed(name);
    if (parameter === undefined || parameterOf(parameter).hidden) return false;
    return globMatch(glob, 0, glob.length, latin1(name), 0, name.length, true);
  });
}

/** More words than any setting has. Odd, so that a list of pairs that is cut off here is refused. */
const MAX_WORDS = 1001;

/** Splits a CONFIG SET argument at each blank, if the parameter takes several words. */
function wordsOf(parameter: Parameter<unknown>, argument: string): string[] {
  if (!parameter.manyWords) return [argument];
  return argument === '' ? [''] : argument.split(' ', MAX_WORDS);
}

/** Every parameter with its default, but `dir` without one. Read once, as a process may start many servers. */
const DEFAULTS = readDefaults();

function readDefaults() {
  const settings = new Map<ParameterName, Setting<unknown>>();
  const values: Record<string, unknown> = {};
  for (const [name, parameter] of PARAMETERS) {
    const setting =
      name === 'dir' ? NO_FOLDER : parameter.read(wordsOf(parameter, parameter.default));
    settings.set(name, setting);
    values[fieldName(name)] = setting.value;
  }
  return { settings, values };
}

/** Why a parameter must not be changed, whatever the new value; undefined when it may. */
function reasonToRefuse(
  { name, givenName }: Change,
  earlier: readonly Change[],
  options: SetOptions,
): string | undefined {
  const parameter = parameterOf(name);
  if (parameter.immutable) return "can't set immutable config";
  if (parameter.protected && !options.protectedAllowed) return "can't set protected config";
  if (earlier.some((change) => change.givenName === givenName)) return 'duplicate parameter';
  return undefined;
}
