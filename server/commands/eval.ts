/** EVAL, EVALSHA, FCALL and their read-only variants. */
import { type Command, command } from '../../datatypes/command/command.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import { NOT_AN_INTEGER } from '../../protocol/refusals/common.js';
import { FUNCTION_NOT_FOUND } from '../../protocol/refusals/functions.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  BAD_NUMBER_OF_KEYS,
  EVAL_FOR_DEBUGGING,
  KEYS_BEYOND_ARGUMENTS,
  KEYS_NEGATIVE,
  NO_SCRIPT,
} from '../../protocol/refusals/scripts.js';
import {
  type CommandSpec,
  integer,
  type KeySpec,
  keyArg,
  many,
  optional,
  text,
} from '../../protocol/spec.js';
import { type Script, SHA_LENGTH } from '../scripting/script-cache.js';
import { SHEBANGS } from '../scripting/shebang.js';
import type { ServerCall } from '../server.js';

/** The key spec of a request with the number of keys in argument 2 and the keys after it. */
function countedKeys(flags: KeySpec['flags'], notes: string): KeySpec {
  return {
    flags,
    begin: { index: 2 },
    find: { countAt: 0, first: 1, step: 1 },
    notes,
  };
}

const WRITE_KEYS = countedKeys(
  ['RW', 'access', 'update'],
  'The script may read and change any of these keys.',
);
const READ_KEYS = countedKeys(['RO', 'access'], 'The script may read any of these keys.');

interface Variant {
  readonly name: string;
  readonly since: string;
  readonly isReadOnly: boolean;
  /** The name of the first argument. */
  readonly first: 'script' | 'sha1' | 'function';
  readonly summary: string;
}

function specOf({ name, since, isReadOnly, first, summary }: Variant): CommandSpec {
  const kind = first === 'function' ? 'function' : 'script';
  return {
    name,
    group: 'scripting',
    since,
    arity: -3,
    flags: [
      'movablekeys',
      'no_mandatory_keys',
      'noscript',
      ...(isReadOnly ? (['readonly'] as const) : []),
      'skip_monitor',
      'stale',
    ],
    keys: [isReadOnly ? READ_KEYS : WRITE_KEYS],
    args: [text(first), integer('numkeys'), optional(many(keyArg())), optional(many(text('arg')))],
    complexity: `Varies by ${kind}.`,
    changes: first === 'script' ? [SHEBANGS] : [],
    summary,
  };
}

/** Reads the number of keys. @throws {Refusal} `notAnInteger`, or if there are not so many arguments. */
function readKeyCount(call: ServerCall, notAnInteger: Refusal): number {
  const small = parseSafeInteger(call.buffer, call.start(2), call.end(2));
  const count = Number.isNaN(small) ? Number(call.bigint(2, notAnInteger)) : small;
  if (count > call.argc - 3) throw KEYS_BEYOND_ARGUMENTS;
  if (count < 0) throw KEYS_NEGATIVE;
  return count;
}

/** Shows the request to monitors before the script runs, so that they see it before the commands that it calls. */
function feedMonitors(call: ServerCall): void {
  const { monitors } = call.server;
  if (monitors.count > 0 && call.entry !== null) monitors.feed(call, call.entry);
}

function scriptCommand(variant: Variant, run: (call: ServerCall) => void): Command {
  return command(specOf(variant), run, { runsScript: true, mayReplicate: !variant.isReadOnly });
}

function evalCommand(variant: Variant): Command {
  return scriptCommand(variant, (call: ServerCall) => {
    feedMonitors(call);
    const { debugging, scripts } = call.server;
    if (call.client.debugMode === 'copy') return debugging.debugCopy(call);
    if (call.client.debugMode === 'sync') {
      return debugging.debug(call, (begin) => {
        const { keyCount, script } = readEval(call);
        scripts.debugScript(call, script, keyCount, variant.isReadOnly, begin);
      });
    }
    const { keyCount, script } = readEval(call);
    scripts.runScript(call, script, keyCount, variant.isReadOnly);
  });
}

function readEval(call: ServerCall): { keyCount: number; script: Script } {
  const { scripts } = call.server;
  const keyCount = readKeyCount(call, NOT_AN_INTEGER);
  const script =
    scripts.cache.findByBodyIn(call.buffer, call.start(1), call.end(1)) ??
    scripts.findOrCompile(scripts.args.text(call.request, 1), false, call.isRest);
  return { keyCount, script };
}

function evalshaCommand(variant: Variant): Command {
  return scriptCommand(variant, (call: ServerCall) => {
    feedMonitors(call);
    if (call.length(1) !== SHA_LENGTH) throw NO_SCRIPT;
    if (call.client.debugMode !== null) throw EVAL_FOR_DEBUGGING;
    const keyCount = readKeyCount(call, NOT_AN_INTEGER);
    const { scripts } = call.server;
    const script =
      scripts.cache.findIn(call.buffer, call.start(1)) ??
      scripts.recompile(call.client, call.word(1));
    // Not thrown, which is slow: clients try EVALSHA first, and expect this error.
    if (script === undefined)
      return call.reply.error(call.server.dialectCommands.reworded(NO_SCRIPT));
    call.server.scripts.runScript(call, script, keyCount, variant.isReadOnly);
  });
}

function fcallCommand(variant: Variant): Command {
  return scriptCommand(variant, (call: ServerCall) => {
    feedMonitors(call);
    const { scripts } = call.server;
    const name = scripts.args.text(call.request, 1);
    const found = scripts.functions.find(name);
    if (found === undefined) throw FUNCTION_NOT_FOUND;
    const keyCount = readKeyCount(call, BAD_NUMBER_OF_KEYS);
    scripts.runFunction(call, found, keyCount, variant.isReadOnly);
  });
}

export const EVAL_COMMANDS: readonly Command[] = [
  evalCommand({
    name: 'eval',
    since: '2.6.0',
    isReadOnly: false,
    first: 'script',
    summary: 'Runs a Lua script.',
  }),
  evalCommand({
    name: 'eval_ro',
    since: '7.0.0',
    isReadOnly: true,
    first: 'script',
    summary: 'Runs a Lua script in read-only mode.',
  }),
  evalshaCommand({
    name: 'evalsha',
    since: '2.6.0',
    isReadOnly: false,
    first: 'sha1',
    summary: 'Runs a cached Lua script by its SHA-1.',
  }),
  evalshaCommand({
    name: 'evalsha_ro',
    since: '7.0.0',
    isReadOnly: true,
    first: 'sha1',
    summary: 'Runs a cached Lua script by its SHA-1, in read-only mode.',
  }),
  fcallCommand({
    name: 'fcall',
    since: '7.0.0',
    isReadOnly: false,
    first: 'function',
    summary: 'Calls a function from a loaded library.',
  }),
  fcallCommand({
    name: 'fcall_ro',
    since: '7.0.0',
    isReadOnly: true,
    first: 'function',
    summary: 'Calls a function from a loaded library in read-only mode.',
  }),
];
