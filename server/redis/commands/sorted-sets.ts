/** ZUNION, ZINTER and their STORE forms with AGGREGATE COUNT. */
import type { Command } from '../../../datatypes/command/command.js';
import { COMPUTED_FROM_COUNTED, memoized } from '../../../datatypes/command/memoized.js';
import {
  replyCombined,
  storeCombined,
  zinter,
  zinterstore,
  zunion,
  zunionstore,
} from '../../../datatypes/sorted-set/operations.js';
import { word } from '../../../protocol/spec.js';
import { choicesWith, variant } from './variant.js';

function withCount(command: Command, run: Command['run']): Command {
  return variant(
    command,
    run,
    choicesWith(command, 'aggregate', word('COUNT', { redisSince: '8.8.0' })),
  );
}

export const SORTED_SET_COMMANDS: readonly Command[] = [
  withCount(
    zunion,
    memoized((call) => replyCombined(call, 'union', true), COMPUTED_FROM_COUNTED),
  ),
  withCount(
    zinter,
    memoized((call) => replyCombined(call, 'inter', true), COMPUTED_FROM_COUNTED),
  ),
  withCount(zunionstore, (call) => storeCombined(call, 'union', true)),
  withCount(zinterstore, (call) => storeCombined(call, 'inter', true)),
];
