/** Why a rule of a user is not valid. The texts are those of Valkey. */

export const RuleFault = {
  syntax: 'Syntax error',
  unknownCommand: 'Unknown command or category name in ACL',
  keysAfterAll:
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns",
  channelsAfterAll:
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels",
  unknownPassword: 'The password you are trying to remove from the user does not exist',
  badHash:
    'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters',
  duplicateUser: 'Duplicate user found. A user can only be defined once in config files',
  duplicateRole: 'Duplicate role found. A role can only be defined once in config files',
  unknownRole: 'The specified ACL role does not exist',
  argumentOfSubcommand: 'Allowing first-arg of a subcommand is not supported',
  databaseOutOfRange: 'The provided database ID is out of range',
} as const;
export type RuleFault = (typeof RuleFault)[keyof typeof RuleFault];

export class InvalidRule extends Error {
  override readonly name = 'InvalidRule';
  readonly fault: RuleFault;

  constructor(fault: RuleFault) {
    super(fault);
    this.fault = fault;
  }
}

/** Whether a name or pattern has a blank or a zero byte: it could not be written into a rule again. */
export function hasBlanks(text: string): boolean {
  return /[\t-\r \0]/.test(text);
}
