/** DEBUG: subcommands for tests and for finding bugs. */

import { type Command, command } from '../../../datatypes/command/command.js';
import { replyHelp } from '../../../datatypes/command/help.js';
import { encodingNameOf } from '../../../datatypes/keys/encoding-names.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { ENCODING_NAMES, NEVER, Type } from '../../../datatypes/store/entry.js';
import { Destination } from '../../../persistence/propagation.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { Digest } from '../../../persistence/values/digest.js';
import { compressorOf, valueWriterOf } from '../../../persistence/values/formats.js';
import { untilZero } from '../../../protocol/bytes/bytes.js';
import { parseDouble } from '../../../protocol/bytes/doubles.js';
import {
  MUST_BE_POSITIVE,
  NO_SUCH_KEY,
  wrongSubcommandArity,
} from '../../../protocol/refusals/common.js';
import {
  configRewriteForceAllFailed,
  DATABASE_OUT_OF_RANGE,
  debugNotSupported,
  NOT_A_STRING_VALUE,
} from '../../../protocol/refusals/server.js';
import { blockThread } from '../../../runtime/event-loop.js';
import { systemErrorText } from '../../../runtime/strerror.js';
import { DEFAULT_PEAK_RESET_MS } from '../../clients/reply-buffers.js';
import { rewriteConfigFile } from '../../config/rewrite.js';
import type { ServerCall } from '../../server.js';
import { reloadAof, setFlushDelay } from './aof.js';
import {
  awaitSaves,
  closeLinks,
  electionSetting,
  replicaPriority,
  setCloseOnDrop,
  setDropFilter,
  skipRandomPings,
  skipReconnects,
} from './cluster.js';
import { assertion, panic, segfault } from './crash.js';
import { addValue, dataDigest } from './digest.js';
import { DEBUG_HELP } from './help.js';
import { debugListpack, debugQuicklist, setPackedThreshold } from './lists.js';
import { replyTestValue } from './protocol.js';
import { reload } from './reload.js';
import { restart } from './restart.js';
import { stopSlotMigrations } from './slot-migration.js';
import { isOn } from './switch.js';
import { describeQuicklist, describeTable, setTableShrinking, valueTableStats } from './values.js';

interface Subcommand {
  /** Numbers of arguments after the subcommand's name. */
  readonly minArgs: number;
  readonly maxArgs: number;
  run(call: ServerCall): void;
}

function subcommand(minArgs: number, maxArgs: number, run: (call: ServerCall) => void): Subcommand {
  return { minArgs, maxArgs, run };
}

export const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map([
  ['aof-flush-sleep', subcommand(1, 1, setFlushDelay)],
  ['assert', subcommand(0, 0, assertion)],
  ['change-repl-id', subcommand(0, 0, changeReplicationId)],
  ['close-cluster-link-on-packet-drop', subcommand(1, 1, setCloseOnDrop)],
  ['cluster-failover-delay', subcommand(1, 1, electionSetting('failoverDelayMs'))],
  ['cluster-failover-epoch', subcommand(1, 1, electionSetting('failoverEpoch'))],
  ['bio-drain', subcommand(1, 1, awaitSaves)],
  ['cluster-replica-priority', subcommand(1, 1, replicaPriority)],
  ['clusterlink', subcommand(3, 3, closeLinks)],
  ['client-enforce-reply-list', subcommand(1, 1, setEnforceReplyList)],
  ['config-rewrite-force-all', subcommand(0, 0, rewriteWholeConfig)],
  ['crash-and-recover', subcommand(0, 1, restart)],
  ['delay-rdb-client-free-seconds', subcommand(1, 1, setClaimTime)],
  ['dict-resizing', subcommand(1, 1, setTableShrinking)],
  ['digest', subcommand(0, 0, digest)],
  ['digest-value', subcommand(0, Number.POSITIVE_INFINITY, digestValues)],
  ['disable-cluster-random-ping', subcommand(1, 1, skipRandomPings)],
  ['disable-cluster-reconnection', subcommand(1, 1, skipReconnects)],
  ['drop-cluster-packet-filter', subcommand(1, 1, setDropFilter)],
  ['error', subcommand(1, 1, replyError)],
  // There is only one way to free a client here.
  ['force-free-primary-async', subcommand(1, 1, ({ reply }) => reply.ok())],
  // A table that shrinks here never has to stop doing so.
  ['hashtable-can-abort-shrink', subcommand(1, 1, ({ reply }) => reply.ok())],
  ['sweep-tracking-table', subcommand(0, 0, sweepTrackingTable)],
  ['help', subcommand(0, 0, help)],
  ['htstats', subcommand(1, 2, tableStats)],
  ['htstats-key', subcommand(1, 2, valueTableStats)],
  ['listpack', subcommand(1, 1, debugListpack)],
  ['loadaof', subcommand(0, Number.POSITIVE_INFINITY, reloadAof)],
  ['log', subcommand(1, 1, log)],
  ['object', subcommand(1, 2, object)],
  ['panic', subcommand(0, 0, panic)],
  ['pause-after-fork', subcommand(1, 1, setPauseAfterFork)],
  ['pause-cron', subcommand(1, 1, pauseCron)],
  ['populate', subcommand(1, 3, populate)],
  ['protocol', subcommand(1, 1, (call) => replyTestValue(call.reply, call.word(2)))],
  ['quicklist', subcommand(1, 2, debugQuicklist)],
  ['quicklist-packed-threshold', subcommand(1, 1, setPackedThreshold)],
  ['reload', subcommand(0, Number.POSITIVE_INFINITY, reload)],
  ['replicate', subcommand(1, Number.POSITIVE_INFINITY, replicate)],
  ['replybuffer', subcommand(2, 2, replyBuffer)],
  ['restart', subcommand(0, 1, restart)],
  ['sdslen', subcommand(1, 1, stringLengths)],
  ['segfault', subcommand(0, 0, segfault)],
  ['set-active-expire', subcommand(1, 1, setActiveExpire)],
  ['set-disable-deny-scripts', subcommand(1, 1, setDisableDenyScripts)],
  ['set-skip-checksum-validation', subcommand(1, 1, setSkipChecksums)],
  ['sleep', subcommand(1, 1, sleep)],
  ['slotmigration', subcommand(2, 2, stopSlotMigrations)],
]);

/** Subcommands that this server lacks: they leak memory or inspect the C allocator. */
const NOT_SUPPORTED = new Set(['leak', 'mallctl', 'mallctl-str', 'oom', 'structsize']);

function help(call: ServerCall): void {
  replyHelp(call, 'DEBUG', DEBUG_HELP);
}

const debug = command(
  {
    name: 'debug',
    group: 'server',
    since: '1.0.0',
    arity: -2,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands for testing and debugging.',
    internal: true,
  },
  (call: ServerCall) => {
    const name = call.word(1);
    const found = SUBCOMMANDS.get(name);
    if (NOT_SUPPORTED.has(name)) throw debugNotSupported(name);
    const given = call.argc - 2;
    if (!found || given < found.minArgs || given > found.maxArgs) {
      throw wrongSubcommandArity(call.text(1), 'DEBUG');
    }
    found.run(call);
  },
  { guard: 'debug' },
);

/** The entry of the key in argument `i`, expired or not, or NONE. */
function entryAt(call: ServerCall, i: number): Ref {
  return call.db.entryOf(call.buffer, call.start(i), call.end(i));
}

/** The entry of the key in argument 2, expired or not. @throws {Refusal} NO_SUCH_KEY. */
function entryOfKey(call: ServerCall): Ref {
  const ref = entryAt(call, 2);
  if (ref === NONE) throw NO_SUCH_KEY;
  return ref;
}

function changeReplicationId(call: ServerCall): void {
  const { server } = call;
  server.context.log.notice('Changing replication IDs after receiving DEBUG change-repl-id');
  server.replication.ids.reset(server.context.secrets.hex(40));
  call.reply.ok();
}

/** Sends a request to replicas only, so that their data differs, or they meet an error. */
function replicate(call: ServerCall): void {
  const { effects } = call.server.context;
  const request = call.wordsAfter([], 2);
  const { destinations } = effects;
  effects.destinations = Destination.replicas;
  effects.propagateAs(request);
  effects.destinations = destinations;
  call.reply.ok();
}

function rewriteWholeConfig(call: ServerCall): void {
  const { config } = call.server.context;
  if (config.file === undefined) throw configRewriteForceAllFailed('Bad address');
  try {
    rewriteConfigFile(config.file, config, { all: true }, call.server.context.disk);
  } catch (error) {
    throw configRewriteForceAllFailed(systemErrorText(error));
  }
  call.reply.ok();
}

function sweepTrackingTable(call: ServerCall): void {
  call.server.tracking.sweepAll();
  call.reply.ok();
}

function digest(call: ServerCall): void {
  call.reply.simple(dataDigest(call.keyspace).hex);
}

function digestValues(call: ServerCall): void {
  call.reply.array(call.argc - 2);
  for (let i = 2; i < call.argc; i++) {
    const ref = entryAt(call, i);
    const valueDigest = new Digest();
    if (ref !== NONE) addValue(call.db, ref, valueDigest);
    call.reply.simple(valueDigest.hex);
  }
}

/** Writes the bytes of an error reply, which is not counted as an error. */
function replyError(call: ServerCall): void {
  call.reply.raw(Buffer.from(`-${call.text(2).replace(/[\r\n]/g, ' ')}\r\n`, 'latin1'));
}

function log(call: ServerCall): void {
  call.server.context.log.warning(`DEBUG LOG: ${call.text(2)}`);
  call.reply.ok();
}

function tableStats(call: ServerCall): void {
  const database = call.keyspace.databases[call.int(2)];
  if (!database) throw DATABASE_OUT_OF_RANGE;
  const text =
    `[Dictionary HT]\n${describeTable(database.keys)}` +
    `[Expires HT]\n${describeTable(database.expires)}`;
  call.reply.verbatim('txt', text);
}

function object(call: ServerCall): void {
  const ref = entryOfKey(call);
  const { entries, arena, accessClock } = call.keyspace;
  const access = entries.access(ref);
  const idleSeconds = accessClock.isLfu ? 0 : accessClock.idleSeconds(access);
  const isFast = call.argc === 4 && call.is(3, 'fast');
  const length = isFast ? '' : ` serializedlength:${serializedLength(call, ref)}`;
  call.reply.simple(
    `Value at:0x${ref.toString(16)} refcount:${arena.references(ref)} ` +
      `encoding:${encodingNameOf(call, ref)}${length} ` +
      `lru:${access} lru_seconds_idle:${idleSeconds}${describeQuicklist(call, ref, isFast)}`,
  );
}

/** Size of the value in an RDB file without its type. */
function serializedLength(call: ServerCall, ref: Ref): number {
  const { keyspace } = call;
  const out = new RdbWriter(compressorOf(keyspace));
  valueWriterOf(keyspace, ref).write(keyspace, ref, out);
  return out.size;
}

function stringLengths(call: ServerCall): void {
  const ref = entryOfKey(call);
  const { entries } = call.keyspace;
  if (entries.type(ref) !== Type.string) throw NOT_A_STRING_VALUE;
  if (ENCODING_NAMES[entries.encoding(ref)] === 'int') throw NOT_A_STRING_VALUE;
  const { length } = call.db.stringAt(ref);
  const spare = entries.room(ref) - length;
  call.reply.simple(
    `key_sds_len:${call.length(2)} key_sds_avail:0 obj_alloc:${call.keyspace.arena.capacity(ref)} ` +
      `val_sds_len:${length} val_sds_avail:${spare} val_alloc:${length + spare}`,
  );
}

function setActiveExpire(call: ServerCall): void {
  call.keyspace.activeExpiry.enabled = isOn(call);
  call.reply.ok();
}

function setDisableDenyScripts(call: ServerCall): void {
  call.server.scripts.mayCallAll = isOn(call);
  call.reply.ok();
}

function setSkipChecksums(call: ServerCall): void {
  call.keyspace.skipsChecksums = isOn(call);
  call.reply.ok();
}

/** @throws {Refusal} If the server runs inside another program, which would stop too. */
function setPauseAfterFork(call: ServerCall): void {
  const { server } = call;
  if (server.crash === null) throw debugNotSupported(call.text(1));
  server.replication.pauseAfterFork.isWanted = isOn(call);
  call.reply.ok();
}

function setClaimTime(call: ServerCall): void {
  call.server.replication.psyncWaits.graceSeconds = call.int(2);
  call.reply.ok();
}

function pauseCron(call: ServerCall): void {
  call.server.context.cron.paused = isOn(call);
  call.reply.ok();
}

function setEnforceReplyList(call: ServerCall): void {
  call.server.clients.replyBuffers.countsAll = isOn(call);
  call.reply.ok();
}

function replyBuffer(call: ServerCall): void {
  const { replyBuffers } = call.server.clients;
  if (call.is(2, 'peak-reset-time')) {
    if (call.is(3, 'never')) replyBuffers.peakResetMs = -1;
    else if (call.is(3, 'reset')) replyBuffers.peakResetMs = DEFAULT_PEAK_RESET_MS;
    else replyBuffers.peakResetMs = call.int(3);
  } else if (call.is(2, 'resizing')) {
    replyBuffers.resizing = isOn(call, 3);
  } else {
    throw wrongSubcommandArity(call.text(1), 'DEBUG');
  }
  call.reply.ok();
}

/** Blocks the whole process. */
function sleep(call: ServerCall): void {
  const seconds = parseDouble(call.buffer, call.start(2), call.end(2));
  call.clock.countWork?.();
  if (seconds > 0) blockThread(seconds * 1000);
  call.reply.ok();
}

/** Valkey shortens the names of these keys, too. */
const MAX_POPULATED_KEY_BYTES = 127;

function populate(call: ServerCall): void {
  const count = positive(call, 2);
  const prefix = Buffer.from(call.argc > 3 ? untilZero(call.text(3)) : 'key', 'latin1');
  const length = call.argc > 4 ? positive(call, 4) : 0;
  for (let i = 0; i < count; i++) {
    const key = Buffer.concat([prefix, Buffer.from(`:${i}`)]).subarray(0, MAX_POPULATED_KEY_BYTES);
    if (call.db.peek(key, 0, key.length) !== NONE) continue;
    const text = Buffer.from(`value:${i}`);
    const value = length === 0 ? text : padded(text, length);
    call.db.setString(key, 0, key.length, value, 0, value.length, NEVER);
    call.effects.changed(call.db, key, 1);
  }
  call.effects.propagateNothing();
  call.reply.ok();
}

/** `text` cut or filled with zero bytes to `length`. */
function padded(text: Uint8Array, length: number): Uint8Array {
  const bytes = Buffer.alloc(length);
  bytes.set(text.subarray(0, length));
  return bytes;
}

function positive(call: ServerCall, i: number): number {
  const value = call.int(i, MUST_BE_POSITIVE);
  if (value < 0) throw MUST_BE_POSITIVE;
  return value;
}

export const DEBUG_COMMANDS: readonly Command[] = [debug];
