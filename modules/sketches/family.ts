/** Helpers that the commands of all four sketch types share. */
import {
  addValue,
  type BlockValue,
  block,
  type Call,
  command,
  EventClass,
  filled,
  integer,
  key,
  keyArg,
  type ModuleCommand,
  type ModuleCommandSpec,
  type ModuleHost,
  many,
  type Refusal,
  readValue,
  refusal,
  text,
  type ValueType,
  writeValue,
} from '../built-in.js';
import { isIntegerIn } from './numbers.js';

export interface SketchSettings {
  readonly 'max-size': number;
  readonly 'cf-bucket-size': number;
  readonly 'cf-expansion-factor': number;
  readonly 'cf-initial-size': number;
  readonly 'cf-max-expansions': number;
  readonly 'cf-max-iterations': number;
}

export type Host = ModuleHost<SketchSettings>;
export type SketchCommand = ModuleCommand<SketchSettings>;

/** The upper limit of `sketches.max-size`. A table must fit in one arena block and in one RDB string. */
export const MAX_BYTES = 2 ** 30;
export const TOO_LARGE = refusal('ERR', 'the value would be larger than sketches.max-size');

const OWN_KEY = key(1, ['RW', 'access', 'update']);
const SOURCE_KEYS = {
  flags: ['RO', 'access'],
  begin: { index: 2 },
  find: { countAt: 0, first: 1, step: 1 },
} as const;

type Access = Pick<ModuleCommandSpec, 'flags' | 'keys' | 'acl'>;
/** A command's ACL category in Redis. No sketch command has the flag `fast`. */
type Speed = 'fast' | 'slow';

export function reads(category: string, speed: Speed = 'slow'): Access {
  return { flags: ['readonly'], keys: [key(1, ['RO', 'access'])], acl: ['read', speed, category] };
}

export function writes(category: string, speed: Speed = 'slow'): Access {
  return { flags: ['write', 'denyoom'], keys: [OWN_KEY], acl: ['write', speed, category] };
}

export function merges(category: string): Access {
  return {
    ...writes(category),
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [OWN_KEY, SOURCE_KEYS],
  };
}

export const KEY_AND_ITEMS = [keyArg(), many(text('item'))];
export const KEY_AND_INCREMENTS = [
  keyArg(),
  many(block('data', [text('item'), integer('increment')])),
];
export const MERGED_KEYS = [
  keyArg('destination'),
  integer('numkeys'),
  many(keyArg('source', { keySpec: 1 })),
];

export function sketchCommand(spec: ModuleCommandSpec, run: SketchCommand['run']): SketchCommand {
  return command(spec, run, { takesFastPath: !spec.flags.includes('movablekeys') });
}

/** Looks up and creates sketches of one type. The key is argument 1 by default. */
export class SketchKeys<Value extends BlockValue> {
  private readonly type: ValueType<Value>;
  private readonly missingKeyError: Refusal;
  private readonly existingKeyError: Refusal;

  constructor(type: ValueType<Value>, missingKeyError: Refusal, existingKeyError: Refusal) {
    this.type = type;
    this.missingKeyError = missingKeyError;
    this.existingKeyError = existingKeyError;
  }

  read(call: Call, i = 1): Value {
    const value = readValue(call, i, this.type);
    if (value === null) throw this.missingKeyError;
    return value;
  }

  write(call: Call): Value {
    const value = writeValue(call, 1, this.type);
    if (value === null) throw this.missingKeyError;
    return value;
  }

  /** @param bytes - The memory that the new sketch will need. */
  create(call: Call, host: Host, bytes: number, fill: (value: Value) => void): Value {
    if (writeValue(call, 1, this.type) !== null) throw this.existingKeyError;
    if (bytes > maxBytes(call, host)) throw TOO_LARGE;
    const value = filled(new this.type.collection(call.keyspace).create(), fill);
    addValue(call, 1, this.type, value);
    call.effects.usedNewerSyntax('own');
    return value;
  }
}

export function maxBytes(call: Call, { settings }: Host): number {
  return call.mustObey ? MAX_BYTES : settings['max-size'];
}

/** Parses argument `i`, and throws `error` if it is missing, not an integer or out of range. */
export function readInteger(
  call: Call,
  i: number,
  error: Refusal,
  min: number,
  max?: number,
): number {
  const value = i < call.argc ? call.int(i, error) : NaN;
  if (!isIntegerIn(value, min, max)) throw error;
  return value;
}

export function changed(call: Call, event: string): void {
  call.changed(1, EventClass.module, event);
}

/** Replies with an array that has an element for every `step`th argument after the key. */
export function replyEach(call: Call, write: (i: number) => void, step = 1): void {
  call.reply.array((call.argc - 2) / step);
  for (let i = 2; i < call.argc; i += step) write(i);
}

/** Replies with a map of integers. @param extraFields - The number of fields that the caller writes afterwards. */
export function replyInfo(
  { reply }: Call,
  fields: Readonly<Record<string, number>>,
  extraFields = 0,
): void {
  reply.map(Object.keys(fields).length + extraFields);
  for (const [name, value] of Object.entries(fields)) {
    reply.simple(name);
    reply.integer(value);
  }
}
