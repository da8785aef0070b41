/** Commands that change the state of a client or the server, e.g. MULTI, SUBSCRIBE or CLIENT PAUSE; and time. */
import { RequestGenerator } from '../../helpers/request-generator.js';
import { between, KEYS, mixed, oddities, oneOf } from '../../helpers/request-pools.js';
import type { Attacker, Means } from '../attackers.js';
import { ask, event, type Step } from '../step.js';

const POOLS = {
  key: oneOf(...KEYS),
  id: between(3, 12),
  ms: oneOf('0', '1', '20', '20', '100'),
  mode: oneOf('WRITE', 'ALL'),
};

const REQUESTS = [
  ...['MULTI', 'MULTI', 'EXEC', 'EXEC', 'DISCARD', 'WATCH {key} {key}', 'UNWATCH', 'RESET', 'QUIT'],
  ...[
    'HELLO 2',
    'HELLO 3',
    'HELLO 3',
    'MONITOR',
    'SUBSCRIBE {key} b',
    'PSUBSCRIBE *',
    'SSUBSCRIBE a',
  ],
  ...['UNSUBSCRIBE', 'PUNSUBSCRIBE', 'SUNSUBSCRIBE', 'PUBLISH {key} hello', 'SPUBLISH a hello'],
  ...[
    'CLIENT TRACKING ON',
    'CLIENT TRACKING ON BCAST',
    'CLIENT TRACKING ON BCAST PREFIX a PREFIX k',
  ],
  ...['CLIENT TRACKING ON OPTIN', 'CLIENT TRACKING ON OPTOUT NOLOOP', 'CLIENT TRACKING OFF'],
  ...['CLIENT TRACKING ON REDIRECT {id}', 'CLIENT CACHING YES', 'CLIENT CACHING NO'],
  ...['CLIENT REPLY OFF', 'CLIENT REPLY SKIP', 'CLIENT REPLY ON', 'CLIENT REPLY ON'],
  ...['CLIENT PAUSE {ms} {mode}', 'CLIENT UNPAUSE', 'CLIENT UNPAUSE', 'CLIENT NO-EVICT ON'],
  ...[
    'CLIENT NO-TOUCH ON',
    'CLIENT KILL ID {id}',
    'CLIENT UNBLOCK {id}',
    'CLIENT UNBLOCK {id} ERROR',
  ],
  ...[
    'SELECT 1',
    'SELECT 0',
    'SWAPDB 0 1',
    'FLUSHALL',
    'FLUSHDB ASYNC',
    'SCRIPT KILL',
    'FUNCTION KILL',
  ],
  ...[
    'BLPOP {key} {key} 0',
    'BLMOVE {key} {key} LEFT RIGHT 0',
    'BZMPOP 0 2 {key} {key} MIN COUNT 9',
  ],
  ...['XREAD BLOCK 0 STREAMS {key} $', 'XREADGROUP GROUP g a BLOCK 0 STREAMS {key} >', 'WAIT 1 0'],
  ...['WAITAOF 1 0 0', 'BGSAVE', 'BGREWRITEAOF', 'SAVE', 'COMMANDLOG GET -1 slow', 'CLIENT LIST'],
  ...['INFO everything', 'LATENCY DOCTOR', 'MEMORY STATS', 'SCRIPT DEBUG YES'],
];

const SPANS_MS = mixed(oneOf('0', '1', '5'), oneOf('100', '1000', '60000', '86400000'));

export function modeAttacker({ random, client }: Means): Attacker {
  const generator = new RequestGenerator({
    random,
    facts: new Map(),
    pools: POOLS,
    weights: new Map(),
    templates: REQUESTS.map((request) => [1, request]),
    oddities,
    mutateOneIn: 30,
  });
  const next = (): Step => {
    const kind = random.int(12);
    if (kind === 0) return { action: 'leave', client: client(), texts: [] };
    if (kind === 1)
      return { action: 'read', client: client(), texts: [[oneOf('no', 'yes')(random)]] };
    return kind < 4 ? event('wait', SPANS_MS(random)) : ask(client(), generator.next());
  };
  return { next: () => [next()] };
}
