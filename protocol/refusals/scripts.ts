/** Error replies of EVAL and SCRIPT, and about what a script calls. */
import { quoted, Refusal, refusal } from './refusal.js';

export const NO_SCRIPT = refusal('NOSCRIPT', 'No matching script.');
export const KEYS_NEGATIVE = refusal('ERR', "Number of keys can't be negative");
export const KEYS_BEYOND_ARGUMENTS = refusal(
  'ERR',
  "Number of keys can't be greater than number of args",
);
export const BAD_NUMBER_OF_KEYS = refusal('ERR', 'Bad number of keys provided');
export const SCRIPT_MAY_WRITE = refusal(
  'ERR',
  'Can not execute a script with write flag using *_ro command.',
);
export const SCRIPT_FLUSH_MODE = refusal('ERR', 'SCRIPT FLUSH only support SYNC|ASYNC option');
export const SCRIPT_DEBUG_MODE = refusal('ERR', 'Use SCRIPT DEBUG YES/SYNC/NO');
export const SCRIPT_DEBUG_IN_PIPELINE = refusal(
  'ERR',
  'SCRIPT DEBUG must be called outside a pipeline',
);
export const EVAL_FOR_DEBUGGING = refusal(
  'ERR',
  'Please use EVAL instead of EVALSHA for debugging',
);
export const NOT_BUSY = refusal('NOTBUSY', 'No scripts in execution right now.');
export const UNKILLABLE = refusal(
  'UNKILLABLE',
  'Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.',
);
export const BUSY_WITH_SCRIPT = refusal(
  'BUSY',
  'Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.',
);
export const BUSY_WITH_FUNCTION = refusal(
  'BUSY',
  'Valkey is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.',
);
export const INVALID_SHEBANG = refusal('ERR', 'Invalid script shebang');
export const INVALID_SHEBANG_ENGINE = refusal('ERR', 'Invalid engine in script shebang');

export function noSuchScriptEngine(name: string): Refusal {
  return refusal('ERR', `Could not find scripting engine '${quoted(name)}'`);
}

export function noSuchEngineToDebug(name: string): Refusal {
  return refusal('ERR', `No scripting engine found with name '${quoted(name)}' to enable debug`);
}

export function unknownShebangOption(option: string): Refusal {
  return refusal('ERR', `Unknown lua shebang option: ${option}`);
}

export function unexpectedScriptFlag(flag: string): Refusal {
  return new Refusal('ERR', `Unexpected flag in script shebang: ${flag}`);
}

/** @param problem - The compiler's message. */
export function scriptDoesNotCompile(problem: string): Refusal {
  return refusal('ERR', `Error compiling script (new function): ${problem}`);
}

export const SCRIPT_CALL_WITHOUT_COMMAND = refusal(
  'ERR',
  'Please specify at least one argument for this call',
);
export const SCRIPT_ARGUMENT_TYPE = refusal('ERR', 'Command arguments must be strings or integers');
export const SCRIPT_UNKNOWN_COMMAND = refusal('ERR', 'Unknown command called from script');
export const SCRIPT_WRONG_ARITY = refusal(
  'ERR',
  'Wrong number of args calling command from script',
);
/** A command that the script's user has no right to run. @param refused - The error outside of scripts. */
export function deniedInScript({ code, message }: Refusal): Refusal {
  return refusal('ERR', `ACL failure in script: ${message.slice(code.length + 1)}`);
}

export const NOT_FROM_SCRIPT = refusal('ERR', 'This Valkey command is not allowed from script');

/** The error of `NOT_FROM_SCRIPT` in a script that the debugger runs. */
export function notInScriptMode(command: string): Refusal {
  return refusal('ERR', `command '${command}' is not allowed on script mode`);
}

export const READ_ONLY_SCRIPT = refusal(
  'ERR',
  'Write commands are not allowed from read-only scripts.',
);

export const CALL_WITH_STALE_DATA = refusal(
  'ERR',
  'Can not execute the command on a stale replica',
);

/**
 * A script may write, but what it writes could not be saved.
 *
 * @param server - The server's name in messages.
 * @param aofError - Why the append-only file cannot be written; none if RDB files cannot.
 */
export function scriptNotSaved(server: string, aofError?: string): Refusal {
  const way = aofError === undefined ? 'save RDB snapshots' : 'persist data to AOF';
  const reason = aofError === undefined ? '' : ` AOF error: ${aofError}`;
  return refusal(
    'MISCONF',
    `${server} is configured to ${way}, but it's currently unable to persist to disk. Writable scripts are blocked. Use 'no-writes' flag for read only scripts.${reason}`,
  );
}

export const UNKNOWN_COMMAND_TO_CHECK = refusal(
  'ERR',
  'Invalid command passed to server.acl_check_cmd()',
);

export const SCRIPT_WITHOUT_CLUSTER = refusal(
  'ERR',
  "Can not run script on cluster, 'no-cluster' flag is set.",
);

export const SCRIPT_KEY_ELSEWHERE = refusal(
  'ERR',
  'Attempted to access a non local key in a cluster node',
);

/** For `require-declared-keys`. Valkey has no such error; this is the text of Dragonfly, which has the same rule. */
export const undeclaredKey = (key: string): Refusal =>
  refusal('ERR', `script tried accessing undeclared key, key: ${quoted(key)}`);

export const SCRIPT_IN_SEVERAL_SLOTS = refusal(
  'ERR',
  'Script attempted to access keys that do not hash to the same slot',
);

export function callWhileClusterDown(command: string): Refusal {
  return refusal('ERR', `Can not execute a command '${command}' while the cluster is down`);
}

export function writeWhileClusterReads(command: string): Refusal {
  return refusal(
    'ERR',
    `Can not execute a write command '${command}' while the cluster is down and readonly`,
  );
}
