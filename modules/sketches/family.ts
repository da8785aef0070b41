/** What the commands of the four kinds of sketches have in common. */
import {
  addValue,
  type BlockValue,
  type Call,
  command,
  EventClass,
  filled,
  key,
  type ModuleCommand,
  type ModuleCommandSpec,
  type ModuleHost,
  type Refusal,
  readValue,
  refusal,
  type ValueType,
  writeValue,
} from '../module.js';
import { isWhole } from './numbers.js';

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

/** The most that `sketches.max-size` allows: a table is one block of the arena, and one string in RDB. */
export const MAX_BYTES = 2 ** 30;
export const TOO_LARGE = refusal('ERR', 'the value would be larger than sketches.max-size');

const OWN_KEY = key(1, ['RW', 'access', 'update']);
const KINDS = {
  reads: { flags: ['readonly'], keys: [key(1, ['RO', 'access'])] },
  writes: { flags: ['write', 'denyoom'], keys: [OWN_KEY] },
  removes: { flags: ['write'], keys: [OWN_KEY] },
  merges: {
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [
      OWN_KEY,
      { flags: ['RO', 'access'], begin: { index: 2 }, find: { countAt: 0, first: 1, step: 1 } },
    ],
  },
} as const satisfies Record<string, Partial<ModuleCommandSpec>>;

/** The commands that Redis has in `@fast`. */
const FAST = /(?<!TDIGEST)\.INFO|\.(RESERVE|INITBY|RESET|MIN|MAX)/;

/** Returns the function that declares the commands of an ACL category. */
export function commandsOf(category: string) {
  return (
    name: string,
    arity: number,
    kind: keyof typeof KINDS,
    run: (call: Call, host: Host) => void,
  ): SketchCommand => {
    const acl = [kind === 'reads' ? 'read' : 'write', FAST.test(name) ? 'fast' : 'slow', category];
    return command({ name, arity, acl, ...KINDS[kind] }, run, { takesFastPath: kind !== 'merges' });
  };
}

/** Finds and creates the sketches of one type. Unless another is named, their key is argument 1. */
export class Keys<Value extends BlockValue> {
  private readonly type: ValueType<Value>;
  private readonly missing: Refusal;
  private readonly existing: Refusal;

  constructor(type: ValueType<Value>, missing: Refusal, existing: Refusal) {
    this.type = type;
    this.missing = missing;
    this.existing = existing;
  }

  read(call: Call, i = 1): Value {
    const value = readValue(call, i, this.type);
    if (value === null) throw this.missing;
    return value;
  }

  write(call: Call): Value {
    const value = writeValue(call, 1, this.type);
    if (value === null) throw this.missing;
    return value;
  }

  /** @param bytes - The memory that the new sketch will need. */
  create(call: Call, host: Host, bytes: number, fill: (value: Value) => void): Value {
    if (writeValue(call, 1, this.type) !== null) throw this.existing;
    if (bytes > maxBytes(call, host)) throw TOO_LARGE;
    const value = filled(new this.type.collection(call.keyspace).create(), fill);
    addValue(call, 1, this.type, value);
    call.effects.usedNewerSyntax('verbatim');
    return value;
  }
}

export function maxBytes(call: Call, { settings }: Host): number {
  return call.mustObey ? MAX_BYTES : settings['max-size'];
}

export function wholeAt(
  call: Call,
  i: number,
  otherwise: Refusal,
  min: number,
  max?: number,
): number {
  const value = i < call.argc ? call.int(i, otherwise) : NaN;
  if (!isWhole(value, min, max)) throw otherwise;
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

/** Replies with a map of integers. @param more - The number of pairs that the caller adds. */
export function replyInfo(
  { reply }: Call,
  fields: Readonly<Record<string, number>>,
  more = 0,
): void {
  reply.map(Object.keys(fields).length + more);
  for (const [name, value] of Object.entries(fields)) {
    reply.simple(name);
    reply.integer(value);
  }
}
