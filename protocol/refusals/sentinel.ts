/** Errors of a Sentinel. */
import { quoted, refusal } from './refusal.js';

const err = (text: string) => refusal('ERR', text);

export const NO_SUCH_PRIMARY = err('No such master with that name');
export const ONLY_HELLOS = err('Only HELLO messages are accepted by Sentinel instances.');
export const FILE_NOT_SAVED = err('Failed to save config file. Check server logs.');
export const UNKNOWN_FAILURE = err('Unknown failure simulation specified');

export const UNKNOWN_FAILOVER_OPTION = err('Unknown failover option specified');
export const FAILOVER_UNSUPPORTED = refusal(
  'NOGOODPRIMARY',
  'Primary does not support FAILOVER command',
);
export const FAILOVER_RUNNING = refusal('INPROG', 'Failover already in progress');
export const NO_GOOD_REPLICA = refusal('NOGOODSLAVE', 'No suitable replica to promote');

export const INVALID_QUORUM = err('Invalid quorum');
export const INVALID_PORT = err('Invalid port');
export const QUORUM_TOO_LOW = err('Quorum must be 1 or greater.');
export const UNKNOWN_HOST = err('Invalid IP address or hostname specified');
export const notMonitored = (reason: string) => err(reason);

/** @param hasQuorum - Whether enough Sentinels are there to agree that a primary is down. */
export function noQuorum(usable: number, hasQuorum: boolean, hasMajority: boolean) {
  const missing = [
    ...(hasQuorum ? [] : ['the specified quorum for this master']),
    ...(hasMajority ? [] : ['the majority and authorize a failover']),
  ].map((what) => `Not enough available Sentinels to reach ${what}`);
  return refusal('NOQUORUM', `${usable} usable Sentinels. ${missing.join('. ')}`);
}

/** The reply of SENTINEL CKQUORUM where `noQuorum` does not apply. */
export const quorumReached = (usable: number) =>
  `OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`;

export const controlCharacters = (index: number, command: string) =>
  err(`Invalid argument at index ${index} for ${command}: control characters are not allowed`);

/** @param command - `SENTINEL SET` or `SENTINEL DEBUG`. */
export const unknownOption = (command: string, option: string) =>
  err(`Unknown option or number of arguments for ${command} '${quoted(option)}'`);
export const invalidOption = (command: string, option: string, value: string) =>
  err(`Invalid argument '${quoted(value)}' for ${command} '${quoted(option)}'`);

export const SCRIPTS_DENIED = err(
  'Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig configuration directive in your Sentinel configuration',
);
/** @param kind - `Notification` or `Client reconfiguration`. */
export const noSuchScript = (kind: string) =>
  err(`${kind} script seems non existing or non executable`);

export const CONFIG_USAGE = err(
  'Only SENTINEL CONFIG GET <param> [<param> <param> ...] / SET <param> <value> [<param> <value> ...] are supported.',
);
export const unknownSetting = (name: string) =>
  err(`Invalid argument '${quoted(name)}' to SENTINEL CONFIG SET`);
export const duplicateSetting = (name: string) =>
  err(`Duplicate argument '${quoted(name)}' to SENTINEL CONFIG SET`);
export const missingSetting = (name: string) => err(`Missing argument '${quoted(name)}' value`);
export const invalidSetting = (name: string, value: string) =>
  err(`Invalid value '${quoted(value)}' to SENTINEL CONFIG SET '${quoted(name)}'`);
