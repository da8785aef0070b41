/**
 * The interface of modules, which the package exports as `valkey-ts/module`. docs/writing-modules.md explains it.
 *
 * A module may bring its own copy of this file. So the server recognizes what a module throws
 * by its shape, never by its class, and nothing here keeps state.
 */
import type { Call } from '../datatypes/command/call.js';
import type { CommandExtras } from '../datatypes/command/command.js';
import type { Database } from '../datatypes/keyspace/database.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import type { AuxiliaryData, ValueType } from '../persistence/values/module.js';
import type { Answer } from '../protocol/answer.js';
import type { NoPromise } from '../protocol/misuse.js';
import type { ReplyWriter } from '../protocol/reply.js';
import type { CommandSpec } from '../protocol/spec.js';
import type { ModuleCluster, ModulePeer } from './peers.js';
import type { BackgroundWriter, Caller, Steps, TimeLimit } from './work.js';

export type { Call } from '../datatypes/command/call.js';
export { EventClass } from '../datatypes/command/call.js';
export type { Database } from '../datatypes/keyspace/database.js';
export type { Keyspace } from '../datatypes/keyspace/keyspace.js';
export type { Arena, Ref } from '../datatypes/store/arena.js';
export { Collection, filled } from '../datatypes/store/collection.js';
export type { ModuleReader, ModuleWriter } from '../persistence/rdb/modules.js';
export type { AofRequests } from '../persistence/values/aof-requests.js';
export type {
  AuxiliaryData,
  AuxiliaryRequest,
  ModuleDigest,
  ValueType,
} from '../persistence/values/module.js';
export type { Answer } from '../protocol/answer.js';
export { wrongArity } from '../protocol/refusals/common.js';
export { isRefusal, type Refusal, refusal } from '../protocol/refusals/refusal.js';
export type { ReplyWriter } from '../protocol/reply.js';
export { key } from '../protocol/spec.js';
export { BlockValue, blockType } from './block-value.js';
export { type EncodedType, type EncodedTypeOptions, encodedType } from './encoded-type.js';
export {
  addKey,
  addValue,
  forEachValue,
  readKey,
  readValue,
  writeKey,
  writeValue,
} from './values.js';
export type { Caller, Pause, Steps, TimeLimit, Wait } from './work.js';

/** Commands, data types and settings that a server has besides its own. */
export interface Module<Settings = ModuleSettings, State extends ModuleState = ModuleState> {
  /** In MODULE LIST, and before the names of its parameters and INFO fields. */
  readonly name: string;
  /** A whole number: 1.0.2 is 10002 by convention. */
  readonly version: number;
  /** An ACL category with all its commands: `json` for `+@json`. */
  readonly aclCategory?: string;
  /** Further ACL categories, for the commands that name them in `acl`. */
  readonly aclCategories?: readonly string[];
  /** By name, without the module's: `max-path-limit` of the module `json` is `json.max-path-limit` in CONFIG. */
  readonly parameters?: { readonly [Name in keyof Settings]: ModuleParameter<Settings[Name]> };
  readonly commands: readonly ModuleCommand<Settings, State>[];
  readonly types?: readonly ValueType[];
  /** Called once for each server that loads the module. If it throws, the module is not loaded. */
  attach?(host: ModuleHost<Settings>): State;
}

/** The values of the parameter `emulate`. */
export type Emulated = 'valkey' | 'redis';

export type ModuleSettings = Readonly<Record<string, number | boolean | string>>;

export type ModuleParameter<Value = number | boolean | string> = ParameterOf<Value> & {
  /** Whether the parameter exists only so that a configuration loads. To set it logs a warning. */
  readonly hasNoEffect?: boolean;
  /** The only value of `emulate` under which the parameter exists. @internal */
  readonly only?: Emulated;
};

type ParameterOf<Value> = Value extends number
  ? {
      /** `memory` also takes units, as in `64mb`. */
      readonly type: 'integer' | 'memory';
      readonly default: number;
      readonly min: number | bigint;
      readonly max: number | bigint;
    }
  : Value extends boolean
    ? { readonly type: 'boolean'; readonly default: boolean }
    : {
        readonly type: 'string';
        readonly default: string;
        /** Returns why a value is refused; undefined to accept it. */
        check?(value: string): string | undefined;
      };

/** The spec of a module's command. COMMAND shows the name as it is written here. */
export interface ModuleCommandSpec
  extends Pick<CommandSpec, 'name' | 'arity' | 'flags'>,
    Partial<Omit<CommandSpec, 'name' | 'arity' | 'flags' | 'group' | 'module'>> {
  /** All its ACL categories. Default: those that follow from its flags, and the module's. */
  readonly acl?: readonly string[];
}

export interface ModuleCommand<Settings = ModuleSettings, State = ModuleState> {
  readonly spec: ModuleCommandSpec;
  /**
   * Returns its reply as an `Answer`, writes it to `call.reply`, or throws a `refusal` before it has changed anything.
   * It is synchronous, and `call` ends with it.
   */
  run(call: Call, host: ModuleHost<Settings>, state: State): NoPromise;
  readonly extras?: CommandExtras;
  /** Clients have it only under this `emulate`. A primary and an AOF always have it. @internal */
  readonly only?: Emulated;
  /** Makes it a container, which never runs itself. Their names are `CONTAINER|SUBCOMMAND`. */
  readonly subcommands?: readonly ModuleCommand<Settings, State>[];
}

/** What a server gives a module. */
export interface ModuleHost<Settings = ModuleSettings> {
  /** The current values of the module's parameters. */
  readonly settings: Settings;
  /** The words after the path in `loadmodule` or MODULE LOAD. */
  readonly args: readonly string[];
  /** The databases, the arena, the clock and the random generator. */
  readonly keyspace: Keyspace;
  log(level: 'debug' | 'verbose' | 'notice' | 'warning', message: string): void;
  /** Random bytes that clients cannot guess. They repeat only in a server that has a seed. */
  secretBytes(count: number): Uint8Array;
  /**
   * Answers a command that takes long and changes nothing. Other clients are served between its steps, so it must not
   * keep `call` or anything in the arena. In a transaction or script it runs at once. Its `finally` blocks also run if
   * the client goes, the time is over or the server closes.
   *
   * @param steps - Returns the reply, or a function that writes it.
   */
  replyInSteps(
    call: Call,
    steps: Steps<Answer | ((reply: ReplyWriter) => NoPromise)>,
    limit?: TimeLimit,
  ): void;
  /** Calls `keyChanged` now for what the running transaction or script has changed so far. */
  reportKeyChanges(): void;
  /** The user of a command, for one that reaches keys which are not among its arguments. */
  callerOf(call: Call): Caller;
  /** The DUMP payload of the key in argument `i`; null if there is none. @throws {Refusal} If it is not of this type. */
  dump(call: Call, i: number, type: string): Uint8Array | null;
  /**
   * Sets the key in argument `i` to a DUMP payload, and propagates that as RESTORE. Report it with `call.changed`.
   *
   * @throws {Refusal} If the payload is invalid, or if it or the key's value is not of this type of a module.
   */
  restore(call: Call, i: number, type: string, payload: Uint8Array): void;
  /** The client's `LIB-NAME` and `LIB-VER`, with a blank between them. @internal */
  libraryOf(call: Call): string;
  /** The parameter `emulate`, which never changes. @internal */
  readonly emulate: Emulated;
  /** Tells the operator of `emulate redis`, once. @param sign - What a client did: `sent SCORER`. @internal */
  expectsRedis(sign: string): void;
  /** For steps that change data. @internal */
  readonly writer: BackgroundWriter;
  /** Null without `cluster-enabled`. @internal */
  readonly cluster: ModuleCluster | null;
}

/** What a module keeps for one server, and the events that it wants. */
export interface ModuleState {
  /** Fields by section of INFO. The module's name is put before the names of both. */
  info?(): Readonly<Record<string, Readonly<Record<string, string | number>>>>;
  /**
   * Called once for each key that was changed, created or deleted, when the command, transaction or script has ended.
   * Expiry and eviction count; loading a file does not, except with DEBUG RELOAD NOFLUSH. It must not change keys.
   */
  keyChanged?(database: Database, key: Uint8Array): NoPromise;
  /** All keys of these databases are about to be deleted. */
  flushed?(databases: readonly Database[]): NoPromise;
  /** SWAPDB has exchanged the keys of two databases. */
  swapped?(one: Database, other: Database): NoPromise;
  readonly aux?: AuxiliaryData;
  /** Background work of at most `budgetMs`, `hz` times a second, except during a load. Returns false to be called again sooner. */
  slice?(budgetMs: number): boolean;
  /** A file or a full sync has been loaded. @internal */
  loaded?(): void;
  /** Gauges for /metrics. @internal */
  metrics?(): readonly ModuleMetric[];
  /** Makes the module known to other nodes, and answers them. @internal */
  readonly peer?: ModulePeer;
  /** The module is unloaded, or the server closes. Must free the blocks that belong to no key. */
  close?(): NoPromise;
}

/** @internal */
export interface ModuleMetric {
  /** The metric's name, without the prefix `redis_`. */
  readonly name: string;
  readonly help: string;
  /** The metric's labels. Their values are byte strings. */
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Declares a module. Its type arguments give the commands the types of settings and state. */
export function defineModule<Settings, State extends ModuleState>(
  module: Module<Settings, State>,
): Module<Settings, State> {
  return module;
}

/** Declares a command of a module. */
export function command<Settings = ModuleSettings, State = ModuleState>(
  spec: ModuleCommandSpec,
  run: ModuleCommand<Settings, State>['run'],
  extras: CommandExtras = {},
): ModuleCommand<Settings, State> {
  return { spec, run, extras };
}

/** Declares a container of subcommands. */
export function container<Settings = ModuleSettings, State = ModuleState>(
  spec: ModuleCommandSpec,
  subcommands: readonly ModuleCommand<Settings, State>[],
): ModuleCommand<Settings, State> {
  const run = () => {
    throw new Error(`Cannot run ${spec.name}: it is a container of subcommands`);
  };
  return { spec, run, subcommands };
}
