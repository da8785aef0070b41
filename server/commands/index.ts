/** The list of all commands. */

import { BITMAP_COMMANDS } from '../../datatypes/bitmap/commands.js';
import type { Command } from '../../datatypes/command/command.js';
import { GEO_COMMANDS } from '../../datatypes/geo/commands.js';
import { HASH_COMMANDS } from '../../datatypes/hash/commands.js';
import { HYPERLOGLOG_COMMANDS } from '../../datatypes/hyperloglog/commands.js';
import { KEY_COMMANDS } from '../../datatypes/keys/commands.js';
import { LIST_COMMANDS } from '../../datatypes/list/commands.js';
import { PATH_HASH_COMMANDS } from '../../datatypes/path-hash/commands.js';
import { SET_COMMANDS } from '../../datatypes/set/commands.js';
import { SORT_COMMANDS } from '../../datatypes/sort/commands.js';
import { ZSET_COMMANDS } from '../../datatypes/sorted-set/commands.js';
import { STREAM_COMMANDS } from '../../datatypes/stream/commands.js';
import { STRING_COMMANDS } from '../../datatypes/string/commands.js';
import { DUMP_COMMANDS } from '../../persistence/dump-commands.js';
import { acl } from './acl.js';
import { client } from './client/commands.js';
import { CLUSTER_COMMANDS } from './cluster/index.js';
import { COMMAND_COMMANDS } from './command.js';
import { COMMANDLOG_COMMANDS } from './commandlog.js';
import { config } from './config.js';
import { CONNECTION_COMMANDS } from './connection.js';
import { DEBUG_COMMANDS } from './debug/commands.js';
import { EVAL_COMMANDS } from './eval.js';
import { functionCommand } from './function.js';
import { HOTKEYS_COMMANDS } from './hotkeys.js';
import { INFO_COMMANDS } from './info.js';
import { LATENCY_COMMANDS } from './latency.js';
import { memory } from './memory.js';
import { migrate } from './migrate.js';
import { module } from './module.js';
import { MONITOR_COMMANDS } from './monitor.js';
import { PERSISTENCE_COMMANDS } from './persistence.js';
import { PUBSUB_COMMANDS } from './pubsub.js';
import { REPLICATION_COMMANDS } from './replication.js';
import { script } from './script.js';
import { shutdown } from './shutdown.js';
import { TRANSACTION_COMMANDS } from './transactions.js';
import { WAIT_COMMANDS } from './wait.js';

export const COMMANDS: readonly Command[] = [
  ...STRING_COMMANDS,
  ...BITMAP_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
  ...LIST_COMMANDS,
  ...SET_COMMANDS,
  ...ZSET_COMMANDS,
  ...SORT_COMMANDS,
  ...GEO_COMMANDS,
  ...STREAM_COMMANDS,
  ...KEY_COMMANDS,
  ...HASH_COMMANDS,
  ...PATH_HASH_COMMANDS,
  ...DUMP_COMMANDS,
  migrate,
  acl,
  client,
  ...CONNECTION_COMMANDS,
  module,
  ...MONITOR_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...CLUSTER_COMMANDS,
  config,
  ...PERSISTENCE_COMMANDS,
  shutdown,
  ...REPLICATION_COMMANDS,
  memory,
  ...COMMAND_COMMANDS,
  ...COMMANDLOG_COMMANDS,
  ...DEBUG_COMMANDS,
  ...INFO_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...EVAL_COMMANDS,
  script,
  functionCommand,
  ...WAIT_COMMANDS,
  ...LATENCY_COMMANDS,
  ...HOTKEYS_COMMANDS,
];
