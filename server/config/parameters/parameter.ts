/**
 * The definition of a configuration parameter: how to read its words, and its value for the engine and for clients.
 *
 * Every text is a byte string: one character per byte (latin1), so that a password may consist of any bytes. Decode a
 * path or a message with `Buffer.from(text, 'latin1')`.
 */

/** Limits of the C types that Valkey stores its settings in. */
export const INT_MAX = 2_147_483_647n;
export const INT_MIN = -2_147_483_648n;
export const UINT_MAX = 4_294_967_295n;
export const LONG_MAX = 9_223_372_036_854_775_807n;
export const LONG_MIN = -9_223_372_036_854_775_808n;
export const ULONG_MAX = 18_446_744_073_709_551_615n;

/** The value of a parameter, in two forms. */
export interface Setting<T> {
  /** For the engine. Integers beyond 2^53 are rounded to the nearest double. */
  readonly value: T;
  /** For CONFIG GET: exact, and normalized. */
  readonly text: string;
}

/** Thrown for words that are not valid for a parameter. Clients see the message. */
export class InvalidSetting extends Error {}

/** Properties of a parameter that do not depend on its type. */
export interface Flags {
  /** A second name, accepted wherever the first is. */
  readonly alias?: string;
  /** Only the command line and the configuration file may set it. */
  readonly immutable?: boolean;
  /** CONFIG GET shows it only when its full name is given, not for a pattern. */
  readonly hidden?: boolean;
  /** The command log and MONITOR do not show its value. */
  readonly sensitive?: boolean;
  /** CONFIG SET needs `enable-protected-configs`. */
  readonly protected?: boolean;
  /** CONFIG SET is refused while a data set is being loaded. */
  readonly denyLoading?: boolean;
  /** CONFIG SET calls the listener even if the value stays the same. */
  readonly alwaysApplied?: boolean;
  /** The error of every CONFIG SET that would change the value: this server lacks the feature. */
  readonly refused?: string;
  /** What Valkey 9.2 has begun to reject. Only CONFIG SET does so here, so that every older file loads. Returns the error. */
  readonly newerCheck?: (text: string) => string | undefined;
  /** `none`: accepted and shown, but nothing reads it. docs/compatibility.md lists these parameters. */
  readonly effect?: 'none';
  /** Values that are accepted and shown, but do not do what they say, with what is done instead. */
  readonly substitutes?: Readonly<Record<string, string>>;
  /** Set if Valkey 9.1 lacks it: the version of Valkey that added it, or `valkey-ts` if only this server has it. */
  readonly since?: '9.2.0' | 'valkey-ts';
}

/** What CONFIG INFO says of a type of parameters. */
type TypeFacts =
  | { readonly type: 'bool' | 'string' | 'special' }
  | { readonly type: 'enum'; readonly values: readonly string[] }
  | {
      readonly type: 'numeric';
      readonly range: readonly [min: number | bigint, max: number | bigint];
    };

/** A type of parameters: reads and writes their words. */
interface ParameterType<T> {
  /** The default value, as CONFIG GET shows it. */
  readonly default: string;
  /** Left out for `special`. */
  readonly facts?: TypeFacts;
  /** Takes several words: in a line of the file, or in one CONFIG SET argument, which is split at each blank. */
  readonly manyWords?: boolean;
  /**
   * Reads a value from its words.
   *
   * @param current - The current value, for parameters that can be changed in part.
   * @throws {InvalidSetting} When the words are not valid.
   */
  read(words: readonly string[], current?: Setting<T>): Setting<T>;
  /** The lines that CONFIG REWRITE writes for this parameter, without its name, quoted if necessary. */
  lines(setting: Setting<T>): string[];
  /** Further lines of the configuration file add to the value instead of replacing it. */
  readonly accumulates?: boolean;
  /** CONFIG REWRITE writes the lines even for the default value. */
  readonly alwaysWritten?: boolean;
}

export interface Parameter<T> extends ParameterType<T>, Flags {}

/** Parameters by name. */
export type Parameters = Readonly<Record<string, Parameter<unknown>>>;

/** Marks parameters of features that this server does not have: they are accepted and shown, but change nothing. */
export function withoutEffect<const P extends Parameters>(parameters: P): P {
  return withFlags(parameters, { effect: 'none' });
}

/** Marks parameters that Valkey 9.1 lacks. */
export function since<const P extends Parameters>(
  version: NonNullable<Flags['since']>,
  parameters: P,
): P {
  return withFlags(parameters, { since: version });
}

function withFlags<P extends Parameters>(parameters: P, flags: Flags): P {
  const marked = Object.entries(parameters).map(([name, parameter]) => [
    name,
    { ...parameter, ...flags },
  ]);
  return Object.fromEntries(marked) as P;
}
