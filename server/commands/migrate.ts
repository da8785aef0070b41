/** MIGRATE: moves or copies keys to another server. */
import type { RequestArguments } from '../../datatypes/command/arguments.js';
import { command } from '../../datatypes/command/command.js';
import { HeapBytes } from '../../datatypes/heap.js';
import { NONE } from '../../datatypes/store/arena.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { CANNOT_WAIT, KEYS_AND_KEY } from '../../protocol/refusals/migrate.js';
import { block, integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import type { ServerCall } from '../server.js';

const FIRST_OPTION = 6;
const DEFAULT_TIMEOUT_MS = 1000;
/** Timers take 31 bits of milliseconds. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

export const migrate = command(
  {
    name: 'migrate',
    group: 'generic',
    since: '2.6.0',
    arity: -6,
    flags: ['movablekeys', 'write'],
    acl: ['dangerous', 'keyspace'],
    tips: ['nondeterministic_output'],
    keys: [
      key(3, ['RW', 'access', 'delete']),
      {
        flags: ['RW', 'access', 'delete', 'incomplete'],
        begin: { keyword: 'KEYS', from: -2 },
        find: { last: -1, step: 1, limit: 0 },
      },
    ],
    args: [
      text('host'),
      integer('port'),
      oneOf('key-selector', [keyArg(), word('', { name: 'empty-string' })]),
      integer('destination-db'),
      integer('timeout'),
      word('COPY', { since: '3.0.0', optional: true }),
      word('REPLACE', { since: '3.0.0', optional: true }),
      oneOf(
        'authentication',
        [
          text('auth', { token: 'AUTH', displayText: 'password', since: '4.0.7' }),
          block('auth2', [text('username'), text('password')], { token: 'AUTH2', since: '6.0.0' }),
        ],
        { optional: true },
      ),
      keyArg('keys', {
        token: 'KEYS',
        displayText: 'key',
        keySpec: 1,
        since: '3.0.6',
        optional: true,
        multiple: true,
      }),
    ],
    complexity: "O(N) for values of N bytes, plus RESTORE on the target and the network's latency.",
    summary: 'Moves or copies keys to another server.',
  },
  (call: ServerCall) => {
    const { context, migrations, scripts } = call.server;
    const options = readOptions(call);
    const timeoutMs = call.int(5);
    const database = call.bigint(4);
    const keys: Uint8Array[] = [];
    for (const i of options.keysAt) {
      if (call.read(i) !== NONE) keys.push(Uint8Array.from(call.bytes(i)));
      call.heap.reserve(HeapBytes.object);
    }
    // Each key gets a request and an answer.
    call.heap.reserve(keys.length * 2 * HeapBytes.object);
    if (keys.length === 0) return call.reply.simple('NOKEY');
    const isDebugged = call.isFromScript && scripts.running?.watcher !== null;
    if (isDebugged || context.dataset.isLoading) throw CANNOT_WAIT;
    migrations.begin(call, {
      ...options,
      host: call.text(1),
      port: call.text(2),
      database,
      timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, MAX_TIMEOUT_MS) : DEFAULT_TIMEOUT_MS,
      keys,
    });
  },
  { findKeys },
);

interface Options {
  keepsKeys: boolean;
  replaces: boolean;
  /** A password, or a user and a password; empty without AUTH. */
  credentials: readonly Uint8Array[];
  /** The arguments that are keys. */
  keysAt: Iterable<number>;
}

/** Reads `[COPY] [REPLACE] [AUTH password | AUTH2 user password] [KEYS key ...]`. */
function readOptions(call: ServerCall): Options {
  const options: Options = { keepsKeys: false, replaces: false, credentials: [], keysAt: [3] };
  for (let i = FIRST_OPTION; i < call.argc; i++) {
    const count = secretsAfter(call, i);
    if (i + count >= call.argc) throw SYNTAX_ERROR;
    if (count > 0) {
      const given = [i + 1, i + 2].slice(0, count);
      // As in Valkey, a later AUTH replaces only the password.
      const kept = count === 1 ? options.credentials.slice(0, -1) : [];
      options.credentials = [...kept, ...given.map((at) => Uint8Array.from(call.bytes(at)))];
      i += count;
    } else if (call.is(i, 'copy')) options.keepsKeys = true;
    else if (call.is(i, 'replace')) options.replaces = true;
    else if (call.is(i, 'keys')) {
      if (call.length(3) > 0) throw KEYS_AND_KEY;
      options.keysAt = argumentsFrom(call, i + 1);
      break;
    } else throw SYNTAX_ERROR;
  }
  return options;
}

/** How many arguments after argument `i` belong to it: a password, or a user and a password. */
function secretsAfter(call: RequestArguments, i: number): number {
  if (call.is(i, 'auth')) return 1;
  return call.is(i, 'auth2') ? 2 : 0;
}

function* argumentsFrom({ argc }: RequestArguments, first: number): Generator<number> {
  for (let i = first; i < argc; i++) yield i;
}

/** The keys, also of a request that is refused later. Both a key and KEYS are an error: then there are none. */
function findKeys(call: RequestArguments): Iterable<number> {
  for (let i = FIRST_OPTION; i < call.argc; i += 1 + secretsAfter(call, i)) {
    if (call.is(i, 'keys')) return call.length(3) > 0 ? [] : argumentsFrom(call, i + 1);
  }
  return [3];
}
