/** Completes a command after a DNS lookup. */
import { INTERNAL_ERROR } from '../../protocol/refusals/common.js';
import { isRefusal } from '../../protocol/refusals/refusal.js';
import type { DeferredReply } from '../clients/state/blocked-request.js';
import type { ServerCall } from '../server.js';

/** How often to check whether a suspended script or transaction has ended. */
const RETRY_MS = 10;

/**
 * Only the calling client waits. In a transaction, which must stay atomic, all clients wait.
 *
 * @param finish - Throws a `Refusal`, or the reply is OK. It must not use the call, which serves another request by then.
 */
export function afterLookup<T>(
  call: ServerCall,
  lookup: Promise<T>,
  finish: (result: T) => void,
): void {
  const { client, server } = call;
  const { blockedClients, clients, context, executor, pause, turns } = server;
  const outcomeOf = (result: T): DeferredReply => {
    try {
      finish(result);
      return (reply) => reply.ok();
    } catch (error) {
      if (!isRefusal(error)) context.unexpected('after a DNS lookup', error);
      return (reply) => reply.error(isRefusal(error) ? error : INTERNAL_ERROR);
    }
  };
  if (call.mayBlock) {
    const answer = blockedClients.blockUntilAnswered(call);
    const { waiting } = client;
    const conclude = (result: T): void => {
      if (context.effects.isSuspended) context.background.later(RETRY_MS, () => conclude(result));
      // A client that was unblocked has got an error, so its command must have no effect.
      else if (client.closed || client.waiting === waiting) answer(outcomeOf(result));
    };
    void lookup.then(
      (result) => clients.isClosed || context.background.run(() => conclude(result)),
    );
    return;
  }
  pause.begin('lookup', 'all');
  executor.suspended.suspend();
  void lookup.then((result) => {
    if (clients.isClosed) return;
    turns.runFor(client, () => {
      pause.end('lookup');
      executor.suspended.resume(client, ({ reply }) => {
        outcomeOf(result)(reply);
        return true;
      });
    });
  });
}
