/** Converts errors of scripts to error replies. */
import { untilZero } from '../../protocol/bytes/bytes.js';
import { type Refusal, scriptError } from '../../protocol/refusals/refusal.js';
import type { LuaError } from '../../scripting/engine.js';
import { formatNumber } from '../../scripting/machine/numbers.js';
import { Table } from '../../scripting/machine/table.js';
import type { LuaValue } from '../../scripting/machine/values.js';

/** The text for errors that are not text. */
const UNKNOWN = 'unknown error';

/** Returns the reply text for an error value that is not an error table. */
export function showError(value: LuaValue): string {
  if (typeof value === 'string') return `ERR ${value}`;
  if (typeof value === 'number') return `ERR ${formatNumber(value)}`;
  if (value === undefined) return 'ERR nil';
  if (typeof value === 'boolean') return `ERR ${value}`;
  return `ERR ${UNKNOWN}`;
}

export interface ScriptFailure {
  readonly refusal: Refusal;
  /** Whether INFO errorstats already counts the error, because it is the reply of a command in the script. */
  readonly isCounted: boolean;
}

/** Returns the reply to a script that failed: the error's text with its line. @param script - Its name, if it is shown. */
export function scriptFailure({ value, place }: LuaError, script?: string): ScriptFailure {
  let text = '';
  let isCounted = false;
  if (value instanceof Table) {
    const own = value.getString('err');
    if (typeof own === 'number') text = formatNumber(own);
    else text = typeof own === 'string' ? own : `ERR ${UNKNOWN}`;
    isCounted = value.getString('ignore_error_stats_update') === true;
  } else text = showError(value);
  text = untilZero(text);
  if (place !== null)
    text += ` script: ${script === undefined ? '' : `${script}, `}on @${place.chunk}:${place.line}.`;
  return { refusal: scriptError(text), isCounted };
}
