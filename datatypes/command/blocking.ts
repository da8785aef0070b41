/** Blocking commands, e.g. BLPOP and XREAD: they wait for a key when they find nothing. */

import { NOT_FROM_SCRIPT } from '../../protocol/refusals/scripts.js';
import type { Change } from '../../protocol/versions.js';
import type { Call, KeyWait } from './call.js';

/** Blocks the client. Where blocking is not allowed, replies like after a timeout. */
export function blockForKeys(call: Call, wait: KeyWait): void {
  if (call.mayBlock) call.blockForKeys(wait);
  else call.reply.nilArray();
}

export const BLOCKING_IN_SCRIPTS: Change = {
  since: '7.2.0',
  form: { title: 'in a script', onlyIn: 'script', error: NOT_FROM_SCRIPT },
};
