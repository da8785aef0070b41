/** Error replies about connections: authentication, HELLO, CLIENT, tracking, Pub/Sub, MONITOR. */
import { quoted, type Refusal, refusal } from './refusal.js';

export const NOAUTH = refusal('NOAUTH', 'Authentication required.');
export const MAX_CLIENTS = refusal('ERR', 'max number of clients reached');
export const PROTECTED_MODE = refusal(
  'DENIED',
  "Running in protected mode because protected mode is enabled and no password is set for the default user. In this mode connections are only accepted from the loopback interface. If you want to connect from external computers, you may adopt one of the following solutions: 1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting from the same host the server is running, however MAKE SURE it's not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. 2) Alternatively you can just disable the protected mode by editing the configuration file, and setting the protected mode option to 'no', and then restarting the server. 3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. 4) Set up an authentication password for the default user. NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside.",
);
export const WRONG_PASSWORD = refusal(
  'WRONGPASS',
  'invalid username-password pair or user is disabled.',
);
export const NO_PASSWORD_SET = refusal(
  'ERR',
  'AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
);
export const UNSUPPORTED_PROTOCOL = refusal('NOPROTO', 'unsupported protocol version');
export const BAD_PROTOCOL_VERSION = refusal(
  'ERR',
  'Protocol version is not an integer or out of range',
);
export const HELLO_NEEDS_AUTH = refusal(
  'NOAUTH',
  'HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time',
);

/** An unknown option of HELLO, or one without its arguments. */
export function badHelloOption(given: string): Refusal {
  return refusal('ERR', `Syntax error in HELLO option '${quoted(given)}'`);
}

export const BAD_CLIENT_NAME = refusal(
  'ERR',
  'Client names cannot contain spaces, newlines or special characters.',
);
export const NO_SUCH_CLIENT = refusal('ERR', 'No such client');
export const BAD_CLIENT_ID = refusal('ERR', 'client-id should be greater than 0');
export const BAD_UNBLOCK_REASON = refusal(
  'ERR',
  'CLIENT UNBLOCK reason should be TIMEOUT or ERROR',
);
export const BAD_PAUSE_MODE = refusal('ERR', 'CLIENT PAUSE mode must be WRITE or ALL');
export const NOT_IN_IMPORT_MODE = refusal('ERR', 'Server is not in import mode');

/** A value of CLIENT SETINFO that would break the lines of CLIENT LIST. */
export function badClientAttribute(name: string): Refusal {
  return refusal('ERR', `${name} cannot contain spaces, newlines or special characters.`);
}

export function unrecognizedOption(given: string): Refusal {
  return refusal('ERR', `Unrecognized option '${quoted(given)}'`);
}

export function unknownClientType(given: string): Refusal {
  return refusal('ERR', `Unknown client type '${quoted(given)}'`);
}

export function noSuchUser(given: string): Refusal {
  return refusal('ERR', `No such user '${quoted(given)}'`);
}

/** A filter of CLIENT LIST or CLIENT KILL with a value that is not a number. */
export function filterNotAnInteger(filter: string): Refusal {
  return refusal('ERR', `${filter} is not an integer or out of range`);
}

export function filterNotPositive(filter: string): Refusal {
  return refusal('ERR', `${filter} should be greater than 0`);
}

export function filterDbOutOfRange(filter: string, databases: number): Refusal {
  return refusal('ERR', `${filter} number should be between 0 and ${databases - 1}`);
}

/**
 * Unknown letters in a filter of CLIENT LIST.
 *
 * @param kind - What the letters stand for: flags or capabilities.
 * @param where - Name of the filter.
 */
export function unknownLetters(kind: string, where: string, given: string): Refusal {
  return refusal('ERR', `Unknown ${kind} found in the ${where} filter: ${quoted(given)}`);
}

export const UNBLOCKED = refusal('UNBLOCKED', 'client unblocked via CLIENT UNBLOCK');
export const ONE_REDIRECTION_ONLY = refusal(
  'ERR',
  'A client can only redirect to a single other client',
);
export const NO_SUCH_REDIRECTION = refusal(
  'ERR',
  'The client ID you want redirect to does not exist',
);
export const PREFIX_WITHOUT_BROADCAST = refusal(
  'ERR',
  'PREFIX option requires BCAST mode to be enabled',
);
export const BROADCAST_SWITCHED = refusal(
  'ERR',
  "You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.",
);
export const BROADCAST_WITH_OPTIONS = refusal(
  'ERR',
  'OPTIN and OPTOUT are not compatible with BCAST',
);
export const OPTIN_WITH_OPTOUT = refusal(
  'ERR',
  "You can't specify both OPTIN mode and OPTOUT mode",
);
export const OPTIN_SWITCHED = refusal(
  'ERR',
  "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.",
);
export const CACHING_WITHOUT_OPTIONS = refusal(
  'ERR',
  'CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
);
export const CACHING_YES_WITHOUT_OPTIN = refusal(
  'ERR',
  'CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.',
);
export const CACHING_NO_WITHOUT_OPTOUT = refusal(
  'ERR',
  'CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.',
);

/**
 * Two prefixes that match the same keys.
 *
 * @param which - Where the second prefix comes from: `an existing` or `another provided`.
 */
export function prefixOverlaps(one: string, which: string, other: string): Refusal {
  return refusal(
    'ERR',
    `Prefix '${quoted(one)}' overlaps with ${which} prefix '${quoted(other)}'. Prefixes for a single client must not overlap.`,
  );
}

/** Transactions and scripts expect exactly one reply per command. */
export const SSUBSCRIBE_NOT_ALLOWED = refusal(
  'ERR',
  "SSUBSCRIBE isn't allowed for a DENY BLOCKING client",
);

/** In RESP2 a client with subscriptions may run only a few commands, as it could not tell replies from messages. */
export function notWhileSubscribed(command: string): Refusal {
  return refusal(
    'ERR',
    `Can't execute '${command}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

export const MONITOR_NOT_ALLOWED = refusal('ERR', "MONITOR isn't allowed for DENY BLOCKING client");
export const KEYS_FROM_MONITOR = refusal('ERR', "Replica can't interact with the keyspace");
export const RESET_OF_LINK = refusal('ERR', 'can only reset normal client connections');
export const NOT_A_COUNT = refusal(
  'ERR',
  'value is out of range, value must between 0 and 2147483647',
);
export const NOT_ZERO_OR_ONE = refusal('ERR', 'value is out of range, value must between 0 and 1');
export const WAITAOF_WITHOUT_AOF = refusal(
  'ERR',
  'WAITAOF cannot be used when numlocal is set but appendonly is disabled.',
);

export const OF_UPSTASH_ONLY = refusal(
  'ERR',
  'this command exists only at Upstash, and this server does not have it',
);

export function notOverRest(command: string): Refusal {
  const advice = /subscribe|monitor/.test(command)
    ? ': use /subscribe, /psubscribe or /monitor'
    : '';
  return refusal('ERR', `'${command}' needs a connection, and is not available over REST${advice}`);
}
