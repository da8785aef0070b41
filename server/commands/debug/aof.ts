/** DEBUG LOADAOF and AOF-FLUSH-SLEEP. */
import { AOF_RELOAD_FAILED, LOADING } from '../../../protocol/refusals/persistence.js';
import type { ReplyWriter } from '../../../protocol/reply.js';
import type { Client } from '../../clients/state/client.js';
import type { SlicedWork } from '../../persistence/aof-replay.js';
import { LoadFailure } from '../../persistence/loading.js';
import type { Server, ServerCall } from '../../server.js';

/** Replaces all data by that in the append-only file. Other clients are served only while a slow script runs. */
export function reloadAof(call: ServerCall): void {
  const { server, client, reply, effects } = call;
  if (server.context.dataset.phase !== 'serving') throw LOADING;
  const pieces = server.aof.reload();
  server.loading.blocksEventLoop = !call.mayBlock;
  try {
    const isLoaded = continueLoading(server, pieces);
    effects.propagateNothing();
    if (isLoaded) return replyLoaded(server, reply);
  } catch (error) {
    throw refusalOf(error);
  } finally {
    server.loading.blocksEventLoop = false;
  }
  client.blocked = true;
  continueLater(server, client, pieces);
}

/** Loads up to the end of the file, and returns true, or up to a slow script. */
function continueLoading({ context }: Server, pieces: SlicedWork<void>): boolean {
  for (;;) {
    if (pieces.next().done) return true;
    if (context.busy !== null) return false;
  }
}

function continueLater(server: Server, client: Client, pieces: SlicedWork<void>): void {
  server.context.clock.after(0, () => {
    server.turns.runFor(client, () => {
      try {
        if (!continueLoading(server, pieces)) return continueLater(server, client, pieces);
        replyLoaded(server, server.clients.reply);
      } catch (error) {
        server.replies.error(client, refusalOf(error));
      }
      client.blocked = false;
      server.clients.toResume.add([client]);
    });
  });
}

function replyLoaded({ context: { log } }: Server, reply: ReplyWriter): void {
  log.notice('Append Only File loaded by DEBUG LOADAOF');
  reply.ok();
}

function refusalOf(error: unknown) {
  if (!(error instanceof LoadFailure)) throw error;
  return AOF_RELOAD_FAILED;
}

/** Delays each write to the append-only file by the microseconds in argument 2. */
export function setFlushDelay(call: ServerCall): void {
  call.server.aof.writer.flushDelayMs = (Number.parseInt(call.text(2), 10) || 0) / 1000;
  call.reply.ok();
}
