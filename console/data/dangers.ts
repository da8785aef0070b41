/** The commands before which the command line asks. */

/** The server and database that a command would affect. */
interface Aim {
  readonly db: number;
  readonly address: string;
  /** The number of keys as a text, such as ` (12 keys)`, for one database or all; empty while it is not known. */
  keysIn(db?: number): string;
}

type Consequence = (aim: Aim, args: readonly string[]) => string;

const DANGERS: readonly (readonly [start: RegExp, Consequence])[] = [
  [/^flushdb /, (aim) => `deletes all keys in db${aim.db}${aim.keysIn(aim.db)} on ${aim.address}`],
  [/^flushall /, (aim) => `deletes all keys in all databases${aim.keysIn()} on ${aim.address}`],
  [/^swapdb /, ({ address }, [a, b]) => `swaps db${a} and db${b} for all clients of ${address}`],
  [/^shutdown (?!abort )/, ({ address }) => `stops the server ${address}`],
  [/^(replicaof|slaveof) no one /, ({ address }) => `makes ${address} a primary`],
  [
    /^(replicaof|slaveof|cluster replicate) /,
    (aim) => `replaces all keys${aim.keysIn()} on ${aim.address} with those of its new primary`,
  ],
  [
    /^((cluster|sentinel) )?failover (?!abort )/,
    ({ address }) => `starts a failover on ${address}`,
  ],
  [
    /^cluster flushslot /,
    ({ address }, [, slot]) => `deletes the keys in slot ${slot} on ${address}`,
  ],
  [
    /^cluster (reset|forget|flushslots|delslots|delslotsrange) /,
    ({ address }) => `makes ${address} forget nodes or slots of the cluster`,
  ],
  [/^sentinel (remove|reset) /, ({ address }, [, name]) => `makes ${address} forget ${name}`],
  [/^script flush /, ({ address }) => `deletes all cached scripts on ${address}`],
  [/^function (flush|restore .* flush) /, ({ address }) => `deletes all functions on ${address}`],
  [
    /^acl (deluser|load) /,
    ({ address }) => `deletes users on ${address}, and closes their connections`,
  ],
  [/^client pause /, ({ address }) => `pauses all clients of ${address}`],
  [
    /^debug (reload|loadaof|flushall|restart|segfault|panic|oom|assert|crash-and-recover|sleep) /,
    ({ address }) => `stops ${address}, or replaces its data`,
  ],
  [
    /^ft\.dropindex \S+ dd /,
    ({ db }, [name]) => `drops the index ${name} in db${db}, and deletes all its documents`,
  ],
  [/^ft\.dropindex /, ({ db }, [name]) => `drops the index ${name} in db${db}`],
];

/** Null for a request that needs no question. */
export function consequenceOf(words: readonly string[]): Consequence | null {
  // For the server, a zero byte ends an option.
  const plain = words.map((word) => word.split('\0', 1)[0]?.slice(0, 30).replace(/\s/g, '_'));
  const line = `${plain.join(' ').toLowerCase()} `;
  return DANGERS.find(([start]) => start.test(line))?.[1] ?? null;
}

/** Whether, in a cluster, the request concerns only the node that gets it. */
export const isLocal = ([name = '']: readonly string[]) => !/^(ft\.|cluster)/i.test(name);
