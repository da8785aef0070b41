/** Replies to commands that change the cluster: nobody may rely on a change that is not in `nodes.conf` yet. */
import type { ReplyWriter } from '../../../protocol/reply.js';
import type { DeferredReply } from '../../clients/state/blocked-request.js';
import type { ServerCluster } from '../../cluster/cluster.js';
import type { ServerCall } from '../../server.js';

export const replyOk = (reply: ReplyWriter): void => reply.ok();

/** Replies once all changes so far are saved; at once within a transaction or script, and to a primary. */
export function replyWhenSaved(
  call: ServerCall,
  cluster: ServerCluster,
  reply: DeferredReply = replyOk,
): void {
  const { blockedClients } = call.server;
  let isSaved = false;
  cluster.file.whenSafe(() => {
    isSaved = true;
    blockedClients.acknowledged();
  });
  if (isSaved || !call.mayBlock || call.client.isPrimary) return reply(call.reply);
  blockedClients.blockUntilAcknowledged(call, {
    timeoutMs: 0,
    isAcknowledged: () => isSaved,
    reply,
  });
}
