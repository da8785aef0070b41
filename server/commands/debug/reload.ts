/** DEBUG RELOAD: saves the data and loads it again. */

import {
  BARE_ERROR,
  DATASET_DROPPED,
  LOADING,
  RELOAD_FAILED,
  RELOAD_OPTIONS,
} from '../../../protocol/refusals/persistence.js';
import { persists } from '../../config/config.js';
import { LoadFailure } from '../../persistence/loading.js';
import type { ServerCall } from '../../server.js';

export function reload(call: ServerCall): void {
  const { server, reply } = call;
  if (server.context.dataset.phase !== 'serving') throw LOADING;
  if (server.context.dataset.isDropped) throw DATASET_DROPPED;
  const options = new Set<string>();
  for (let i = 2; i < call.argc; i++) options.add(readOption(call, i));
  const { config, isReplica } = server.context;
  const rules = {
    empties: !options.has('noflush'),
    replaces: options.has('merge'),
    dropsExpired: !config.values.importMode && !isReplica,
  };
  try {
    if (!options.has('nosave') && !server.rdbSave.save()) throw BARE_ERROR;
    server.rdbSave.ownership.claim.noteRead();
    server.loading.loadNow(rules);
  } catch (error) {
    if (!(error instanceof LoadFailure)) throw error;
    // It would otherwise save what is left of the data over the file.
    if (!error.isHarmless && persists(config.values)) server.context.shutdown.end(1);
    throw RELOAD_FAILED;
  }
  if (options.has('noflush')) server.modules.fileMerged();
  server.context.log.notice('DB reloaded by DEBUG RELOAD');
  reply.ok();
}

function readOption(call: ServerCall, i: number): string {
  for (const option of ['merge', 'noflush', 'nosave']) if (call.is(i, option)) return option;
  throw RELOAD_OPTIONS;
}
