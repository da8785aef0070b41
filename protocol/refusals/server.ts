/** Error replies about the server itself: CONFIG, SHUTDOWN, MODULE, LATENCY, COMMANDLOG, DEBUG. */
import { quoted, type Refusal, refusal } from './refusal.js';

export const NO_CONFIG_FILE = refusal('ERR', 'The server is running without a config file');

export function unknownParameter(name: string): Refusal {
  return refusal('ERR', `Unknown option or number of arguments for CONFIG SET - '${quoted(name)}'`);
}

/**
 * A CONFIG SET that was rolled back.
 *
 * @param name - The parameter in the client's spelling, or in lower case.
 */
export function configSetFailed(name: string, reason: string): Refusal {
  return refusal('ERR', `CONFIG SET failed (possibly related to argument '${name}') - ${reason}`);
}

/** @param reason - The operating system's message. */
export function configRewriteFailed(reason: string): Refusal {
  return refusal('ERR', `Rewriting config file: ${reason}`);
}

export function configRewriteForceAllFailed(reason: string): Refusal {
  return refusal('ERR', `CONFIG-REWRITE-FORCE-ALL failed: ${reason}`);
}

export const NO_SHUTDOWN_IN_PROGRESS = refusal('ERR', 'No shutdown in progress.');
export const SHUTDOWN_FAILED = refusal('ERR', 'Errors trying to SHUTDOWN. Check logs.');
export const SHUTDOWN_FAILOVER_NEEDS_CLUSTER = refusal(
  'ERR',
  'SHUTDOWN FAILOVER is only supported in cluster mode.',
);
export const WRONG_LOLWUT = refusal(
  'ERR',
  'Syntax error. Use: LOLWUT [columns rows] [real imaginary]',
);
export const MODULE_NOT_LOADED = refusal(
  'ERR',
  'Error loading the extension. Please check the server logs.',
);
export const MODULE_FILE_IN_TRANSACTION = refusal(
  'ERR',
  'Error loading the extension: a file cannot be imported within a transaction',
);
export const MODULE_HAS_TYPES = refusal(
  'ERR',
  "Error unloading module: the module exports one or more module-side data types, can't unload",
);
export const MODULE_HAS_BLOCKED_CLIENTS = refusal(
  'ERR',
  'Error unloading module: the module has blocked clients. Please wait for them to be unblocked and try again',
);
export const MODULE_IN_ACL = refusal(
  'ERR',
  'Error unloading module: one or more ACL users reference commands from this module. Remove those ACL rules before unloading',
);
export const NO_SUCH_MODULE = refusal(
  'ERR',
  'Error unloading module: no such module with that name',
);

/** Valkey has no such reply: it can unload Lua. */
export const LUA_NOT_UNLOADABLE = refusal(
  'ERR',
  'Error unloading module: it is a part of this server',
);

export const UNKNOWN_LOG_KIND = refusal(
  'ERR',
  'type should be one of the following: slow, large-request, large-reply',
);
export const LOG_COUNT_TOO_LOW = refusal('ERR', 'count should be greater than or equal to -1');

export function noLatencySamples(event: string): Refusal {
  return refusal('ERR', `No samples available for event '${quoted(event)}'`);
}

/** A DEBUG subcommand that makes no sense in this server. */
export function debugNotSupported(subcommand: string): Refusal {
  return refusal('ERR', `DEBUG ${subcommand.toUpperCase()} is not there in this server`);
}

export const NOT_A_QUICKLIST = refusal('ERR', 'Not a quicklist encoded object.');
export const NOT_A_LISTPACK = refusal('ERR', 'Not a listpack encoded object.');
export const BAD_PACKED_THRESHOLD = refusal(
  'ERR',
  'argument must be a memory value bigger than 1 and smaller than 4gb',
);
export const UNKNOWN_PROTOCOL_TYPE = refusal(
  'ERR',
  'Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false',
);
export const RESP2_NOT_SUPPORTED = refusal('ERR', 'RESP2 is not supported by this command');
export const DATABASE_OUT_OF_RANGE = refusal('ERR', 'Out of range database');
export const NOT_A_STRING_VALUE = refusal('ERR', 'Not an sds encoded string.');
export const NOT_A_HASH_TABLE = refusal(
  'ERR',
  'The value stored at the specified key is not represented using an hash table',
);

export const DEBUG_WITHOUT_CLUSTER = refusal(
  'ERR',
  'Debug option only available for cluster mode enabled setup!',
);

export const LINK_TO_MYSELF = refusal('ERR', 'Cannot free cluster link(s) to myself');

export const unknownDirection = (given: string) =>
  refusal('ERR', `Unknown direction ${quoted(given)}`);
