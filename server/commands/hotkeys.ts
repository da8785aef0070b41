/** HOTKEYS: the keys that are requested most. */

import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { keySlot } from '../../protocol/slots.js';
import type { Server, ServerCall } from '../server.js';

const SHARED = {
  group: 'server',
  since: '9.2.0',
  redisSince: '8.6.0',
  arity: 2,
  complexity: 'O(1)',
} as const;
const ADMIN = {
  ...SHARED,
  flags: ['admin', 'loading', 'stale'],
  acl: ['dangerous'],
} as const;

/** A key's slot may have moved away since it was counted. */
function isOfThisShard({ cluster }: Server, key: Buffer): boolean {
  if (cluster === null) return true;
  const { myself, slots } = cluster.state;
  const slot = keySlot(key, 0, key.length);
  return slots.importing.has(slot) || slots.ownerOf(slot)?.shardId === myself.shardId;
}

const get = command(
  {
    ...ADMIN,
    name: 'hotkeys|get',
    complexity: 'O(N) for N keys in the reply.',
    summary: 'Returns the most requested keys in the last complete sampling window.',
  },
  ({ reply, server }: ServerCall) => {
    const keys = server.hotKeys.hottest().filter(({ key }) => isOfThisShard(server, key));
    reply.array(keys.length);
    for (const { key, db, qps } of keys) {
      reply.map(3);
      reply.text('key');
      reply.bulk(key);
      reply.text('db');
      reply.integer(db);
      reply.text('qps');
      reply.integer(qps);
    }
  },
);

const reset = command(
  {
    ...ADMIN,
    name: 'hotkeys|reset',
    summary: 'Clears the access counts and starts a new sampling window.',
  },
  ({ reply, server }: ServerCall) => {
    server.hotKeys.reset();
    reply.ok();
  },
);

const help = command(
  {
    ...SHARED,
    name: 'hotkeys|help',
    flags: ['loading', 'stale'],
    summary: 'Lists the subcommands of HOTKEYS.',
  },
  (call) =>
    replyHelp(call, 'HOTKEYS', [
      'GET',
      '    List the most requested keys of the last whole window, each with its database and',
      '    its requests per second. The list is empty while hotkeys-top-k is 0.',
      'RESET',
      '    Forget all counts.',
    ]),
);

const hotkeys = container(
  {
    ...SHARED,
    name: 'hotkeys',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands for hot key detection.',
  },
  [get, reset, help],
);

export const HOTKEYS_COMMANDS: readonly Command[] = [hotkeys];
