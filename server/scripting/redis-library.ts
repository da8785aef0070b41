/** The Lua library `redis`, also called `server`: the functions and constants that scripts get from the server. */

import { Destination } from '../../persistence/propagation.js';
import { fromByteString, untilZero } from '../../protocol/bytes/bytes.js';
import { withoutFinalLineBreaks } from '../../protocol/refusals/refusal.js';
import { UNKNOWN_COMMAND_TO_CHECK } from '../../protocol/refusals/scripts.js';
import { versionNumber } from '../../protocol/versions.js';
import { register } from '../../scripting/auxiliary/arguments.js';
import { LuaError } from '../../scripting/engine.js';
import { where } from '../../scripting/machine/error.js';
import type { Machine } from '../../scripting/machine/machine.js';
import { formatNumber, parseNumber } from '../../scripting/machine/numbers.js';
import { Table } from '../../scripting/machine/table.js';
import type { Thread } from '../../scripting/machine/thread.js';
import type { LuaValue, NativeBody } from '../../scripting/machine/values.js';
import { tagged } from '../../scripting/reply-reader.js';
import type { Emulation } from '../context/emulation.js';
import type { LogWriter } from '../log/log.js';
import type { ScriptCalls } from './redis-call.js';
import { sha1Of } from './script-cache.js';
import type { ScriptRun } from './script-run.js';

const LOG_LEVELS = ['debug', 'verbose', 'notice', 'warning'] as const;
const WRONG_ARGUMENTS = 'ERR wrong number or type of arguments';

export interface RedisLibraryParts {
  readonly calls: ScriptCalls;
  readonly log: LogWriter;
  readonly emulation: Pick<Emulation, 'has' | 'profile'>;
  /** Returns the running script. */
  readonly run: () => ScriptRun;
}

/** Adds the constants that are available everywhere, even while a library is being loaded. */
export function registerConstants(table: Table, { emulation }: RedisLibraryParts): void {
  const { redisVersion, valkeyVersion } = emulation.profile;
  const constants: Record<string, LuaValue> = {
    LOG_DEBUG: 0,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: 3,
    SERVER_NAME: 'valkey',
    REDIS_VERSION: redisVersion,
    REDIS_VERSION_NUM: versionNumber(redisVersion),
    VALKEY_VERSION: valkeyVersion,
    VALKEY_VERSION_NUM: versionNumber(valkeyVersion),
  };
  for (const [name, value] of Object.entries(constants)) table.set(name, value);
}

/** Raises an error without the line number before its text. */
export function apiError(thread: Thread, text: string): number {
  return thread.machine.raise(thread, new LuaError(tagged('err', `ERR ${text}`)));
}

/** Converts a string or number to text; undefined for other types. */
function textOf(value: LuaValue): string | undefined {
  return typeof value === 'number' ? formatNumber(value) : textOnly(value);
}

function textOnly(value: LuaValue): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Converts a number, or a numeric string, to an integer; 0 for other values. */
function integerOf(value: LuaValue): number {
  const number = typeof value === 'string' ? parseNumber(value) : value;
  return typeof number === 'number' ? Math.trunc(number) : 0;
}

/** Whether a value is a number or a numeric string. */
function isNumeric(value: LuaValue): boolean {
  return (
    typeof value === 'number' || (typeof value === 'string' && parseNumber(value) !== undefined)
  );
}

/** Makes the function `log(level, message...)`. */
export function makeLogFunction({
  emulation,
  log,
}: Pick<RedisLibraryParts, 'emulation' | 'log'>): NativeBody {
  // Since Lua is a module of Valkey, its lines have the module's name.
  const prefix = emulation.profile.namesScripts ? '' : '<lua> ';
  return (thread) => {
    if (thread.argc < 2) return apiError(thread, 'server.log() requires two arguments or more.');
    const first = thread.arg(1);
    if (!isNumeric(first)) {
      return apiError(thread, 'First argument must be a number (log level).');
    }
    const level = LOG_LEVELS[integerOf(first)];
    if (level === undefined) return apiError(thread, 'Invalid log level.');
    const words: string[] = [];
    for (let i = 2; i <= thread.argc; i++) {
      const word = textOf(thread.arg(i));
      if (word !== undefined || i === 2) words.push(word ?? '');
    }
    // With line breaks, a script could forge lines of the log.
    log[level](prefix + fromByteString(words.join(' ')).replace(/[\r\n]/g, ' '));
    return 0;
  };
}

/** Returns a function that wraps its argument in a table with one field. */
function taggedReply(field: 'ok' | 'err'): NativeBody {
  return (thread) => {
    const text = thread.argc === 1 ? textOnly(thread.arg(1)) : undefined;
    return thread.answer(text === undefined ? tagged('err', WRONG_ARGUMENTS) : tagged(field, text));
  };
}

/** `error_reply(text)`: removes a leading `-`, and adds the code ERR to a text of one word. */
const errorReply: NativeBody = (thread) => {
  const text = thread.argc === 1 ? textOnly(thread.arg(1)) : undefined;
  if (text === undefined) return thread.answer(tagged('err', WRONG_ARGUMENTS));
  const words = untilZero(text.startsWith('-') ? text.slice(1) : text);
  const line = words.includes(' ') ? words.replace(/ [\r\n]*/, ' ') : `ERR ${words}`;
  return thread.answer(tagged('err', withoutFinalLineBreaks(line).replace(/[\r\n]/g, ' ')));
};

const sha1hex: NativeBody = (thread) => {
  if (thread.argc !== 1) return apiError(thread, 'wrong number of arguments');
  const text = textOf(thread.arg(1)) ?? '';
  thread.machine.charge(text.length);
  return thread.answer(sha1Of(text));
};

/** Functions for the running script: `setresp`, `set_repl` and `acl_check_cmd`. */
function modes({ run, calls }: RedisLibraryParts): Record<string, NativeBody> {
  return {
    setresp: (thread) => {
      if (thread.argc !== 1) return apiError(thread, 'server.setresp() requires one argument.');
      const version = integerOf(thread.arg(1));
      if (version !== 2 && version !== 3) {
        return apiError(thread, 'RESP version must be 2 or 3.');
      }
      run().resp = version;
      return 0;
    },
    set_repl: (thread) => {
      if (thread.argc !== 1) return apiError(thread, 'server.set_repl() requires one argument.');
      const destinations = integerOf(thread.arg(1));
      if ((destinations & ~Destination.all) !== 0) {
        return apiError(
          thread,
          'Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.',
        );
      }
      run().destinations = destinations;
      return 0;
    },
    acl_check_cmd: (thread) => {
      const found = calls.readCommand(thread);
      if ('command' in found) return thread.answer(calls.mayRun(found));
      const isUnknown = found.message.startsWith('ERR Unknown command');
      const { message } = isUnknown ? UNKNOWN_COMMAND_TO_CHECK : found;
      return thread.machine.raise(thread, new LuaError(tagged('err', message)));
    },
  };
}

/** Functions for debugging, which have no effect without SCRIPT DEBUG. */
function debugging({ run }: RedisLibraryParts): Record<string, NativeBody> {
  return {
    breakpoint: (thread) => {
      const { watcher } = run();
      watcher?.breakHere();
      return thread.answer(watcher !== null);
    },
    debug: (thread) => {
      run().watcher?.debug(thread.stack.slice(thread.base, thread.top));
      return 0;
    },
  };
}

/** Adds the library to the globals. @param isEval - Whether to add what only EVAL has, e.g. `breakpoint`. */
export function openRedisLibrary(
  machine: Machine,
  isEval: boolean,
  parts: RedisLibraryParts,
): void {
  const table = new Table();
  registerConstants(table, parts);
  const replication = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 };
  for (const [name, value] of Object.entries(replication)) table.set(name, value);
  register(table, {
    call: (thread) => parts.calls.invoke(thread, true),
    pcall: (thread) => parts.calls.invoke(thread, false),
    log: makeLogFunction(parts),
    error_reply: parts.emulation.has({ since: '7.0.0' }) ? errorReply : taggedReply('err'),
    status_reply: taggedReply('ok'),
    sha1hex,
    ...modes(parts),
  });
  if (isEval) {
    register(table, {
      replicate_commands: (thread) => thread.answer(true),
      ...debugging(parts),
    });
    register(machine.globals, {
      __redis__err__handler: errorHandler,
      __server__err__handler: errorHandler,
    });
  }
  machine.globals.set('redis', table);
  machine.globals.set('server', table);
}

/** Converts an error to an error table with its source and line. */
const errorHandler: NativeBody = (thread) => {
  const value = thread.arg(1);
  const error =
    value instanceof Table ? value : tagged('err', `ERR ${textOf(value) ?? 'unknown error'}`);
  const place = /^(.*):(\d+): $/.exec(where(thread, 1));
  if (place !== null) {
    error.set('source', `@${place[1]}`);
    error.set('line', Number(place[2]));
  }
  return thread.answer(error);
};
