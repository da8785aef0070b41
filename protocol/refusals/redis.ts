/** The error replies of `emulate redis`, with the texts of Redis 8.8, and those for what this server lacks of it. */
import { refusal } from './refusal.js';

/** The text begins as for any unknown command, by which clients find out what a server has. */
export const leftOut = (command: string, feature: string) =>
  refusal('ERR', `unknown command '${command}': valkey-ts does not support ${feature}`);
export const lackedType = (type: string) =>
  refusal('ERR', `Bad data format: valkey-ts does not support Redis' ${type}`);
