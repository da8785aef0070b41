/** Gives each key of a server a reply memo, and compares it with the command's reply the next time. */
import { Type } from '../../datatypes/store/entry.js';
import { unobserved } from '../../in-process/direct-access.js';
import { ReplyWriter } from '../../protocol/reply.js';
import { Request } from '../../protocol/request.js';
import type { Server } from '../../server/server.js';

const READS = {
  [Type.string]: ['bitcount'],
  [Type.list]: ['lrange', '-20', '-1'],
  [Type.set]: ['smembers'],
  [Type.hash]: ['hgetall'],
  [Type.zset]: ['zrange', '0', '20', 'withscores'],
  [Type.stream]: ['xrevrange', '+', '-', 'count', '20'],
};

/**
 * Reads each key without any effect on the data, unless the server is too busy for a client's read.
 *
 * @throws {Error} If a memo differs from what its command replies.
 */
export function readEachKey(server: Server): void {
  const { arena, busy, keyspace } = server.context;
  if (busy !== null) return;
  const { entries } = keyspace;
  keyspace.checksMemos = true;
  const client = server.clients.make(null);
  client.options.noTouch = true;
  const call = server.makeCall(client, new ReplyWriter(arena, 1024));
  for (const db of keyspace.databases) {
    const requests: Request[] = [];
    db.keys.forEach((ref) => {
      const [name, ...rest] = READS[entries.type(ref)] ?? [];
      if (name !== undefined) requests.push(Request.of([name, entries.key(ref), ...rest]));
    });
    for (const request of requests) {
      Object.assign(call, { db, request });
      keyspace.forgetHashes();
      unobserved(keyspace, () => server.commands.resolve(request).run(call));
      call.reply.discard();
    }
  }
}
