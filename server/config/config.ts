/**
 * The settings of one server: values for the engine, texts for clients and for the configuration file.
 *
 * `values` is an object of fixed shape, so hot paths read a setting with one load. Everything else here is for cold
 * paths. CONFIG SET changes settings through `set`: all of them or none, and listeners may refuse. The configuration
 * file and the command line use `load`, before the server starts.
 */

import { byteString, latin1 } from '../../protocol/bytes/bytes.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { LOADING } from '../../protocol/refusals/persistence.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { configSetFailed, unknownParameter } from '../../protocol/refusals/server.js';
import { defaultDirectory } from './parameters/composite.js';
import { productOf } from './parameters/emulate.js';
import { InvalidSetting, type Parameter, type Setting } from './parameters/parameter.js';
import {
  ALL_NAMES,
  type ConfigValues,
  fieldName,
  PARAMETERS,
  type ParameterName,
  parameterNamed,
} from './parameters/table.js';
import { MODULE_ALIASES } from './redis-settings.js';

/**
 * Called after settings changed; reads the new ones from `values`.
 *
 * @returns Why a new value cannot be used; undefined to accept it. A reason undoes the whole CONFIG SET, and listeners
 *   that had accepted are called again.
 */
export type ChangeListener = () => string | undefined;

/** The state of the server, and the rights of the client, at a CONFIG SET. */
export interface ConfigSetOptions {
  /** Whether a data set is being loaded: some parameters must not change then. */
  readonly loading?: boolean;
  /** Whether `enable-protected-configs` lets this client change protected parameters. */
  readonly protectedAllowed?: boolean;
  /** Whether `Flags.newerCheck` applies. */
  readonly isValkey92?: boolean;
}

/** The name of a module, a dot, and the name of one of its parameters. */
export type ModuleParameterName = `${string}.${string}`;
type AnyName = ParameterName | ModuleParameterName;

/** A module's parameter, whose value is kept in `values[field]`. */
interface OfModule {
  readonly parameter: Parameter<unknown>;
  readonly values: Record<string, unknown>;
  readonly field: string;
}

/** One parameter of a CONFIG SET. */
interface Change {
  readonly name: AnyName;
  /** The name or alias that the client used, in lower case; error messages repeat it. */
  readonly givenName: string;
  readonly value: string;
}

const NO_FOLDER: Setting<string> = { value: '', text: '' };

/** A copy of all settings. */
export type Settings = ReadonlyMap<AnyName, Setting<unknown>>;

type FoundName = readonly [givenName: string, name: AnyName];

export class Config {
  /** The current values. Keep a reference to this object, not copies of its fields. */
  readonly values: ConfigValues;
  /** The configuration file that CONFIG REWRITE writes, as an absolute path; undefined when there is none. */
  file: string | undefined;
  /** Parameters whose lines CONFIG REWRITE leaves alone: `--shards` sets them for each node that shares the file. */
  notRewritten: readonly ParameterName[] = [];
  /** Set if `dir` is a temporary directory of this server. It then writes nowhere else. */
  isPrivate = false;
  /** The earlier value of `dir`, if `moveData` has changed it. */
  private givenDir: string | undefined;
  private movedDir: string | undefined;

  /** The words that the configuration gives the parameters of modules, which are loaded later. */
  readonly moduleSettings = new Map<string, readonly string[]>();

  /** Not in `values`, whose shape must not change. */
  private readonly ofModules = new Map<string, OfModule>();
  private readonly current: Map<AnyName, Setting<unknown>>;
  private readonly defaults: Map<AnyName, Setting<unknown>>;
  /** See `allNames`. */
  private listed: { readonly emulate: string; readonly names: readonly FoundName[] } | null = null;
  private readonly listeners = new Map<AnyName, ChangeListener>();
  /** During a CONFIG SET: the earlier value of each setting that it or a listener has changed. */
  private replaced: Map<AnyName, Setting<unknown>> | null = null;
  /** Grows with each change of a setting. */
  revision = 0;

  /** @param workingDirectory - The default of `dir`, an absolute path. */
  constructor(workingDirectory?: string) {
    this.current = new Map(DEFAULTS.settings);
    // The copy gets a fixed shape. V8 keeps an object that grew by 200 fields as a hash table, which is slower to read.
    this.values = { ...DEFAULTS.values } as ConfigValues;
    if (workingDirectory === undefined) this.put('dir', defaultDirectory());
    else this.override('dir', byteString(workingDirectory));
    this.defaults = new Map(this.current);
  }

  /** Whether `--shards` has started this server. */
  get isShardNode(): boolean {
    return this.notRewritten.length > 0;
  }

  /** The names of all parameters, without aliases. */
  get names(): AnyName[] {
    return [...this.current.keys()];
  }

  /** The parameter with this name or alias, in any case. */
  nameOf(given: string): AnyName | undefined {
    const lower = given.toLowerCase();
    const name = (productOf(this.values.emulate) === 'redis' && MODULE_ALIASES.get(lower)) || lower;
    return this.ofModules.has(name) ? (name as ModuleParameterName) : parameterNamed(name);
  }

  /** Adds a parameter with its default. Its value is kept in `values[field]`. @throws {InvalidSetting} */
  addModuleParameter(
    name: ModuleParameterName,
    parameter: Parameter<unknown>,
    values: Record<string, unknown>,
    field: string,
  ): void {
    const setting = parameter.read([parameter.default]);
    this.ofModules.set(name, { parameter, values, field });
    this.listed = null;
    this.defaults.set(name, setting);
    this.put(name, setting);
  }

  removeModuleParameter(name: ModuleParameterName): void {
    for (const table of [this.ofModules, this.defaults, this.current]) table.delete(name);
    this.listed = null;
  }

  /** The text that CONFIG GET shows for a parameter. */
  text(name: AnyName): string {
    return this.settingOf(name).text;
  }

  /** The text of a parameter that holds a path, decoded from UTF-8 as `node:fs` needs it. */
  path(name: AnyName): string {
    return Buffer.from(this.text(name), 'latin1').toString();
  }

  /** Where the relative paths of certificates, modules, scripts and the ACL file start, as a byte string. */
  get inputDir(): string {
    return this.givenDir ?? this.values.dir;
  }

  /** Whether `dir` is that of `moveData`, which no user has set. */
  get isDirMoved(): boolean {
    return this.values.dir === this.movedDir;
  }

  /** Gives one of several servers its own `dir`, which need not exist yet. `inputDir` stays. */
  moveData(path: string): void {
    this.givenDir = this.inputDir;
    this.movedDir = byteString(path);
    this.put('dir', { value: byteString(path), text: byteString(path) });
  }

  /** Whether a parameter has its default value. */
  isDefault(name: AnyName): boolean {
    return this.text(name) === this.defaults.get(name)?.text;
  }

  /** The lines of a configuration file for this parameter, without its name. `isDefault`: the line may be left out. */
  lines(name: AnyName): { readonly text: string; readonly isDefault: boolean }[] {
    const parameter = this.parameterOf(name);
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
    const isAll = patterns.length === 1 && patterns[0] === '*';
    const found = isAll ? this.allNames() : this.find(patterns);
    return found.map(([givenName, name]) => [givenName, this.text(name)]);
  }

  /** The result of `find` for `*`, which monitoring tools request at every scrape. */
  private allNames(): readonly FoundName[] {
    const { emulate } = this.values;
    if (this.listed?.emulate !== emulate) this.listed = { emulate, names: this.find(['*']) };
    return this.listed.names;
  }

  private find(patterns: readonly string[]): FoundName[] {
    const found = new Map<string, FoundName>();
    for (const pattern of patterns) {
      for (const givenName of /[*?[]/.test(pattern) ? this.namesLike(pattern) : [pattern]) {
        const name = this.nameOf(givenName);
        const key = givenName.toLowerCase();
        if (name !== undefined && !found.has(key)) found.set(key, [givenName, name]);
      }
    }
    return [...found.values()].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** For a listener: whether the running CONFIG SET only repeats the parameter's value. */
  isUnchanged(name: ParameterName): boolean {
    return this.replaced?.get(name)?.text === this.settingOf(name).text;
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
    options: ConfigSetOptions = {},
  ): Refusal | undefined {
    const changes: Change[] = [];
    for (const [given, value] of pairs) {
      const name = this.nameOf(given);
      if (name === undefined) return unknownParameter(given);
      const change = { name, givenName: given.toLowerCase(), value };
      if (options.loading && this.parameterOf(name).denyLoading) return LOADING;
      // Programs for Valkey 9.1 set all that CONFIG GET shows, except for the immutable parameters that they know.
      if (
        this.parameterOf(name).since &&
        this.parameterOf(name).immutable &&
        value === this.text(name)
      )
        continue;
      const reason = reasonToRefuse(this.parameterOf(name), change, changes, options);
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
  load(name: AnyName, words: readonly string[]): void {
    const parameter = this.parameterOf(name);
    this.put(name, parameter.read(words, this.settingOf(name)));
  }

  /**
   * Sets a parameter without checks of its flags and without calling listeners: for settings that the server changes
   * itself, such as `maxclients` when the system allows fewer open files.
   */
  override(name: AnyName, text: string): void {
    const parameter = this.parameterOf(name);
    this.put(name, parameter.read(wordsOf(parameter, text), this.settingOf(name)));
  }

  /** Another configuration with the same settings, and without listeners. Call it before modules are loaded. */
  copy(): Config {
    const copy = new Config();
    copy.restore(this.current);
    copy.givenDir = this.givenDir;
    for (const [name, words] of this.moduleSettings) copy.moduleSettings.set(name, words);
    return copy;
  }

  /** A copy of all settings, for `restore`. */
  settings(): Settings {
    return new Map(this.current);
  }

  /** Sets all settings back to an earlier copy and calls the listeners; they cannot refuse. */
  restore(settings: Settings): void {
    const listeners = new Set<ChangeListener>();
    for (const [name, current] of this.current) {
      // A module that was loaded since gets its defaults.
      const setting = settings.get(name) ?? this.defaults.get(name) ?? current;
      if (current === setting) continue;
      this.put(name, setting);
      const listener = this.listeners.get(name);
      if (listener !== undefined) listeners.add(listener);
    }
    for (const listener of listeners) listener();
  }

  /** As `restore`, but the other settings stay as they are. */
  merge(settings: Iterable<readonly [AnyName, Setting<unknown>]>): void {
    this.restore(new Map([...this.current, ...settings]));
  }

  private settingOf(name: AnyName): Setting<unknown> {
    const setting = this.current.get(name);
    if (setting === undefined) throw new Error(`Cannot find the setting of ${name}`);
    return setting;
  }

  private put(name: AnyName, setting: Setting<unknown>): void {
    this.revision++;
    if (this.replaced?.has(name) === false)
      this.replaced.set(name, this.current.get(name) ?? setting);
    this.current.set(name, setting);
    const { values = this.values, field = fieldName(name) } = this.ofModules.get(name) ?? {};
    Object.assign(values, { [field]: setting.value });
  }

  parameterOf(name: AnyName): Parameter<unknown> {
    const parameter = PARAMETERS.get(name as ParameterName) ?? this.ofModules.get(name)?.parameter;
    if (parameter === undefined) throw new Error(`Cannot find the parameter ${name}`);
    return parameter;
  }

  /** The names and aliases that match a glob pattern. */
  private namesLike(pattern: string): string[] {
    const glob = latin1(pattern);
    // Most names differ from the pattern before its first special character.
    const prefix = pattern.slice(0, pattern.search(/[*?[\\]/)).toLowerCase();
    return [...ALL_NAMES, ...this.ofModules.keys(), ...MODULE_ALIASES.keys()].filter((name) => {
      if (!name.toLowerCase().startsWith(prefix)) return false;
      const parameter = this.nameOf(name);
      if (parameter === undefined || this.parameterOf(parameter).hidden) return false;
      return globMatch(glob, 0, glob.length, latin1(name), 0, name.length, true);
    });
  }

  private applyAll(changes: readonly Change[]): Refusal | undefined {
    const before = new Map<AnyName, Setting<unknown>>();
    this.replaced = before;
    try {
      return this.applyOrRollBack(changes, before);
    } finally {
      this.replaced = null;
    }
  }

  private applyOrRollBack(changes: readonly Change[], before: Settings): Refusal | undefined {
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
    const parameter = this.parameterOf(change.name);
    const current = this.settingOf(change.name);
    const setting = parameter.read(wordsOf(parameter, change.value), current);
    if (!parameter.alwaysApplied && isSame(parameter, setting, current)) return;
    if (parameter.refused !== undefined) throw new InvalidSetting(parameter.refused);
    this.put(change.name, setting);
    const listener = this.listeners.get(change.name);
    if (listener !== undefined && !listeners.has(listener)) listeners.set(listener, change);
  }

  private notify(
    listeners: ReadonlyMap<ChangeListener, Change>,
    before: ReadonlyMap<AnyName, Setting<unknown>>,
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

  private rollBack(before: ReadonlyMap<AnyName, Setting<unknown>>): void {
    for (const [name, setting] of before) {
      if (this.settingOf(name) !== setting) this.put(name, setting);
    }
  }
}

/** More words than any setting has. Odd, so that a list of pairs that is cut off here is refused. */
const MAX_WORDS = 1001;

/** Splits a CONFIG SET argument at each blank, if the parameter takes several words. */
function wordsOf(parameter: Parameter<unknown>, argument: string): string[] {
  if (!parameter.manyWords) return [argument];
  return argument === '' ? [''] : argument.split(' ', MAX_WORDS);
}

/** A percentage and a size may have the same text, and differ only in the file. */
function isSame(
  parameter: Parameter<unknown>,
  one: Setting<unknown>,
  other: Setting<unknown>,
): boolean {
  return one.text === other.text && `${parameter.lines(one)}` === `${parameter.lines(other)}`;
}

/** Every parameter with its default, but `dir` without one. Read once, as a process may start many servers. */
const DEFAULTS = readDefaults();

function readDefaults() {
  const settings = new Map<AnyName, Setting<unknown>>();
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
  parameter: Parameter<unknown>,
  { givenName, value }: Change,
  earlier: readonly Change[],
  options: ConfigSetOptions,
): string | undefined {
  if (parameter.immutable) return "can't set immutable config";
  if (parameter.protected && !options.protectedAllowed) return "can't set protected config";
  if (earlier.some((change) => change.givenName === givenName)) return 'duplicate parameter';
  return options.isValkey92 ? parameter.newerCheck?.(value) : undefined;
}

/** Whether the server keeps its data on disk by itself. */
export function persists({ appendonly, save }: ConfigValues): boolean {
  return appendonly || save.length > 0;
}
