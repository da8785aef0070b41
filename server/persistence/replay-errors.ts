/**
 * Tells the two kinds of error apart that a command from an AOF can get.
 *
 * The command succeeded on the server that wrote it. Either the data differed there, as after `server.set_repl` or on a
 * writable replica of Valkey, and the load continues. Or that server supported something that this one does not, and
 * continuing would lose a write.
 */
import { Refusal } from '../../protocol/refusals/refusal.js';
import type { ClientCall } from '../clients/call.js';
import { mayHaveKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { FailedAttempt } from '../redis/dialect-commands.js';

/** Errors about the form of a request or of a payload, in the words of the core and of the built-in modules. */
const UNSUPPORTED = new RegExp(
  [
    // JSON.MSET says 'Command syntax error' for a missing key.
    '(?<!Command )syntax error|wrong (number of|keyword)|unknown (?!index)|unrecognized|unexpected|unsupported',
    'not support(?!ed when)|not loaded|support disabled|invalid (stream ID|argument|field type)',
    'bad (argument|data format)|missing|must match|payload|decoding failed|error (parsing|compiling)',
  ].join('|'),
  'i',
);
/** The only error of these commands that depends on the data is that a name already exists. */
const DEFINITIONS = /^(ft\.create|function\|(load|restore))$/i;

/**
 * Whether an error means that this server cannot run the request, whatever the data.
 *
 * @param probe - A call with the failed request, which is not used afterwards.
 */
export function isUnsupported({ entry, refusal }: FailedAttempt, probe: ClientCall): boolean {
  if (/already exists/.test(refusal.message)) return false;
  if (DEFINITIONS.test(entry.fullName)) return true;
  // Other codes, such as NOGROUP, describe the data, and their texts can contain any key.
  const isGeneric = refusal.code.endsWith('ERR') || !/^[A-Z]+$/.test(refusal.code);
  const text = refusal.message.replace(/'.*'|`.*`|".*"/, '');
  if (isGeneric && UNSUPPORTED.test(text)) return true;
  return mayHaveKeys(entry.command) && !entry.runsScript && failsWithoutData(entry, probe);
}

/** Runs the request again, up to its first access to the database. Returns whether it fails before that. */
function failsWithoutData(entry: CommandEntry, probe: ClientCall): boolean {
  const reachedData = new Error('The command has reached the database');
  Object.defineProperty(probe, 'db', {
    get() {
      throw reachedData;
    },
  });
  try {
    entry.run(probe);
  } catch (error) {
    if (error instanceof Refusal) return true;
    if (error !== reachedData) throw error;
  }
  return false;
}
