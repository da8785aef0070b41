/**
 * The module API, exported as `valkey-ts/module`. See docs/writing-modules.md.
 *
 * A module may bundle its own copy of this file. The server therefore recognizes thrown values by their shape rather
 * than their class, and nothing here keeps state.
 */
import type { Call } from '../datatypes/command/call.js';
import type { CommandExtras } from '../datatypes/command/command.js';
import type { Database } from '../datatypes/keyspace/database.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import type { AuxiliaryData, ValueType } from '../persistence/values/module.js';
import type { Answer } from '../protocol/answer.js';
import type { NoPromise } from '../protocol/misuse.js';
import type { ReplyWriter } from '../protocol/reply.js';
import type { ArgumentSpec, CommandSpec } from '../protocol/spec.js';
import type { Versioned } from '../protocol/versions.js';
import type { ModuleCluster, ModulePeer } from './peers.js';
import type { BackgroundWriter, Caller, Steps, TimeLimit } from './work.js';

export type { Call } from '../datatypes/command/call.js';
export { EventClass } from '../datatypes/command/call.js';
export type { Database } from '../datatypes/keyspace/database.js';
export type { Keyspace } from '../datatypes/keyspace/keyspace.js';
export type { Arena, Ref } from '../datatypes/store/arena.js';
export { Collection, filled } from '../datatypes/store/collection.js';
export type { IndexTerm } from '../datatypes/store/records/term-index.js';
export type { ModuleReader, ModuleWriter } from '../persistence/rdb/modules.js';
export type { Reading } from '../persistence/rdb/reading.js';
export type { AofRequests } from '../persistence/values/aof-requests.js';
export type {
  AuxiliaryData,
  AuxiliaryRequest,
  ModuleDigest,
  ValueType,
} from '../persistence/values/module.js';
export type { Answer } from '../protocol/answer.js';
/** @internal */
export { TextMap, TextSet } from '../protocol/bytes/text-map.js';
export { wrongArity } from '../protocol/refusals/common.js';
export { isRefusal, type Refusal, refusal } from '../protocol/refusals/refusal.js';
export type { ReplyWriter } from '../protocol/reply.js';
export {
  type ArgumentSpec,
  block,
  double,
  integer,
  key,
  keyArg,
  many,
  oneOf,
  optional,
  text,
  word,
} from '../protocol/spec.js';
export { BlockValue, blockType } from './block-value.js';
export { type EncodedType, type EncodedTypeOptions, encodedType } from './encoded-type.js';
export { incrementalLoad } from './incremental-load.js';
export {
  addKey,
  addValue,
  changeTerms,
  forEachValue,
  readKey,
  readValue,
  writeKey,
  writeValue,
} from './values.js';
export type { Caller, Pause, Steps, TimeLimit, Wait } from './work.js';

/** Commands, data types and settings that extend a server. */
export interface Module<Settings = ModuleSettings, State extends ModuleState = ModuleState> {
  /** Appears in MODULE LIST, and prefixes the module's parameters and INFO fields. */
  readonly name: string;
  /** An integer. By convention, version 1.0.2 is 10002. */
  readonly version: number;
  /** An ACL category that contains all of the module's commands, such as `json` for `+@json`. */
  readonly aclCategory?: string;
  /** Additional ACL categories, which commands can list in `acl`. */
  readonly aclCategories?: readonly string[];
  /** Parameters by unprefixed name. CONFIG shows `max-path-limit` of the module `json` as `json.max-path-limit`. */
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
  /** Whether the parameter exists only for compatibility with configuration files. Setting it logs a warning. */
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
        /** Returns the reason for rejecting a value, or undefined to accept it. */
        check?(value: string): string | undefined;
      };

/** The spec of a module's command. COMMAND shows the name as it is written here. */
export interface ModuleCommandSpec
  extends Pick<CommandSpec, 'name' | 'arity' | 'flags'>,
    Partial<Omit<CommandSpec, 'name' | 'arity' | 'flags' | 'group' | 'module'>> {
  /**
   * The complete list of ACL categories. Default: the categories that the flags imply, and the module's `aclCategory`.
   */
  readonly acl?: readonly string[];
  /** Replaces `args` under `emulate redis`. @internal */
  readonly redisArgs?: readonly ArgumentSpec[];
}

export interface ModuleCommand<Settings = ModuleSettings, State = ModuleState> {
  readonly spec: ModuleCommandSpec;
  /**
   * Runs the command. It must return an `Answer`, write a reply to `call.reply`, or throw a `refusal` before changing
   * anything. It must be synchronous, and `call` is invalid after it returns.
   */
  run(call: Call, host: ModuleHost<Settings>, state: State): NoPromise;
  readonly extras?: CommandExtras;
  /** Offers the command to clients only in this `emulate` mode. A primary or an AOF can always use it. @internal */
  readonly only?: Emulated;
  /** Makes this command a container, whose own `run` is never called. Subcommands are named `CONTAINER|SUBCOMMAND`. */
  readonly subcommands?: readonly ModuleCommand<Settings, State>[];
}

/** The services that a server provides to a module. */
export interface ModuleHost<Settings = ModuleSettings> {
  /** The current values of the module's parameters. */
  readonly settings: Settings;
  /** The arguments after the path in `loadmodule` or MODULE LOAD. */
  readonly args: readonly string[];
  /** The databases, the arena, the clock and the random generator. */
  readonly keyspace: Keyspace;
  log(level: 'debug' | 'verbose' | 'notice' | 'warning', message: string): void;
  /** Returns random bytes that clients cannot predict. They are reproducible only if the server has a seed. */
  secretBytes(count: number): Uint8Array;
  /**
   * Runs a slow, read-only command in steps. Other clients are served between steps, so the generator must not keep
   * `call` or references into the arena. In a transaction or script, all steps run synchronously. The generator's
   * `finally` blocks also run if the client disconnects, the time limit expires or the server closes.
   *
   * @param steps - Returns the reply, or a function that writes it.
   */
  replyInSteps(
    call: Call,
    steps: Steps<Answer | ((reply: ReplyWriter) => NoPromise)>,
    limit?: TimeLimit,
  ): void;
  /** Immediately calls `keyChanged` for the keys that the current transaction or script has changed so far. */
  reportKeyChanges(): void;
  /** Returns the calling user, to check permissions for keys that are not among the command's arguments. */
  callerOf(call: Call): Caller;
  /**
   * Returns the DUMP payload of the key in argument `i`, or null if the key does not exist.
   *
   * @throws {Refusal} If the key has a different type.
   */
  dump(call: Call, i: number, type: string): Uint8Array | null;
  /**
   * Restores the key in argument `i` from a DUMP payload, and propagates the change as RESTORE. The caller must report
   * the change with `call.changed`.
   *
   * @throws {Refusal} If the payload is invalid, or if the payload or the existing value is not of this module type.
   */
  restore(call: Call, i: number, type: string, payload: Uint8Array): void;
  /** The client's `LIB-NAME` and `LIB-VER`, separated by a space. @internal */
  libraryOf(call: Call): string;
  /** The parameter `emulate`, which never changes. @internal */
  readonly emulate: Emulated;
  /** The version in the parameter `emulate`. @internal */
  readonly emulation: PinnedFeatures;
  /** Whether data is being loaded, so that commands come from an AOF. @internal */
  readonly isLoading: boolean;
  /** A module with `watches` is told of no key until it has called this. @internal */
  watchKeys(): void;
  /** Suggests `emulate redis` in the log, once. @param sign - What a client did, such as `sent SCORER`. @internal */
  expectsRedis(sign: string): void;
  /** For steps that change data. @internal */
  readonly writer: BackgroundWriter;
  /** Null without `cluster-enabled`. @internal */
  readonly cluster: ModuleCluster | null;
}

/** What a built-in module needs of the server's `Emulation`. @internal */
export interface PinnedFeatures {
  readonly release: string | null;
  has(feature: Versioned): boolean;
  reportMissing(title: string, feature: Versioned): void;
}

/** A module's per-server state and event handlers. */
export interface ModuleState {
  /** Returns INFO fields, grouped by section. Section and field names are prefixed with the module's name. */
  info?(): Readonly<Record<string, Readonly<Record<string, string | number>>>>;
  /**
   * Called once for each key that was changed, created or deleted, after the command, transaction or script ends.
   * Expiration and eviction count as changes. Loading a file does not, except with DEBUG RELOAD NOFLUSH. The handler
   * must not modify keys.
   */
  keyChanged?(database: Database, key: Uint8Array): NoPromise;
  /** Replaces `keyChanged` if only the expire time of the key, or of its fields, has changed. @internal */
  keyRetimed?(database: Database, key: Uint8Array): void;
  /** False if a change of this key is of no interest, so that it need not be kept for `keyChanged`. @internal */
  watches?(database: Database, key: Uint8Array): boolean;
  /** Called before these databases are flushed. */
  flushed?(databases: readonly Database[]): NoPromise;
  /** Called after SWAPDB. */
  swapped?(one: Database, other: Database): NoPromise;
  readonly aux?: AuxiliaryData;
  /**
   * Does background work for at most `budgetMs`. Called `hz` times per second, except while data is loading. Return
   * false to be called again sooner.
   */
  slice?(budgetMs: number): boolean;
  /** Called after a file or a full sync has been loaded. With `reportsKeys`, `keyChanged` follows for each key. @internal */
  loaded?(reportsKeys: boolean): void;
  /** Whether it is still rebuilding indexes for loaded data. The server is not ready meanwhile. @internal */
  readonly isRestoring?: boolean;
  /** Gauges for /metrics. @internal */
  metrics?(): readonly ModuleMetric[];
  /** Makes the module known to other nodes, and answers them. @internal */
  readonly peer?: ModulePeer;
  /** Called when the module is unloaded or the server closes. Must free any blocks that do not belong to a key. */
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
