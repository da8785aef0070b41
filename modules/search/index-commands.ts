/** The commands that make, describe and drop indexes and aliases. */
import { RemovalReason } from '../../datatypes/keyspace/removal-reason.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { unknownCommand } from '../../protocol/refusals/commands.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { type Call, EventClass, type Steps } from '../module.js';
import { indexAt, type SearchCommand, searchCommand, wordAt, wordsFrom } from './access.js';
import { parseCreate, WIDEST_LIMITS } from './index/create.js';
import { deleteDocuments } from './index/deletion.js';
import { infoForNodeRedis4, infoOf } from './index/info.js';
import { indexExists } from './index/registry.js';
import { checkAccess } from './index/rights.js';
import type { SearchIndex } from './index/search-index.js';
import type { SearchHost, SearchState } from './state.js';
import { finish } from './store/work-budget.js';
import { ArgumentReader, failure, unexpected } from './syntax/arguments.js';
import { OK, type PendingReply, writeInfo } from './syntax/replies.js';

const MAX_QUOTED_ARGUMENT = 128;

/** It names the version of its package `@redis/client`, and may add a tag to its name. */
const NODE_REDIS_4 = /^node-redis\S* 1\./;

const ALIAS_EXISTS = failure('Alias already exists');

/**
 * Makes a change to indexes or aliases, and replies. The request goes to replicas and the AOF as it came.
 *
 * @param superseded - See `SearchCluster.define`.
 */
function define(call: Call, { peer }: SearchState, change: () => void, superseded?: Refusal): void {
  const counted = () => {
    change();
    call.effects.dirty++;
  };
  if (peer !== undefined) return peer.define(call, counted, superseded);
  counted();
  call.reply.ok();
}

const create = searchCommand(
  'FT.CREATE',
  ['write', 'denyoom', 'fast'],
  ['write', 'fast'],
  (call, host, state) => {
    const { registry } = state;
    const limits = call.mustObey ? WIDEST_LIMITS : host.settings;
    const schema = parseCreate(wordsFrom(call, 1), limits);
    checkAccess(host.callerOf(call), schema);
    const max = limits['max-indexes'];
    if (registry.all.length >= max) {
      throw failure(
        `Maximum number of indexes reached (${max}). Cannot create additional indexes.`,
      );
    }
    // Earlier writes of a transaction are among the keys that SKIPINITIALSCAN leaves out.
    host.reportKeyChanges();
    define(call, state, () => registry.create(call.db, schema), indexExists(schema.name, call.db));
  },
);

const dropIndex = searchCommand(
  'FT.DROPINDEX',
  ['write', 'fast'],
  ['write', 'fast'],
  (call, host, state) => {
    const deletesDocuments = call.argc === 3 && call.is(2, 'dd');
    if (call.argc !== 2 && !deletesDocuments) throw wrongArity('FT.DROPINDEX');
    const index = indexAt(call, 1, host, state);
    if (!deletesDocuments) return dropAtOnce(call, state, index, []);
    checkAccess(host.callerOf(call), index.schema, 'write');
    const { peer } = state;
    const isSliced = (call.mayBlock && host.writer.isPrimary) || peer?.isSpread(index);
    if (call.mustObey || !isSliced) return dropAtOnce(call, state, index, index.keys());
    // The steps propagate what they do.
    call.effects.propagateNothing();
    if (peer === undefined) host.replyInSteps(call, dropInSteps(host, state, index));
    else peer.dropWithDocuments(call, index);
  },
);

/** valkey-search knows neither aliases nor DD, and may be the replica: it gets the index's name, and DEL. */
function dropAtOnce(
  call: Call,
  state: SearchState,
  index: SearchIndex,
  keys: Iterable<string>,
): void {
  define(call, state, () => {
    state.registry.drop(index);
    call.effects.propagateAs([call.bytes(0), latin1(index.schema.name)]);
    deleteKeys(call, keys);
  });
}

/** The index goes last, so a command that is cut short can be repeated. */
function* dropInSteps(
  host: SearchHost,
  { registry }: SearchState,
  index: SearchIndex,
): Steps<PendingReply> {
  yield* deleteDocuments(host, index);
  registry.drop(index);
  host.writer.propagate(index.database, ['FT.DROPINDEX', index.schema.name]);
  return OK;
}

function deleteKeys({ db, effects }: Call, keys: Iterable<string>): void {
  for (const name of keys) {
    const key = latin1(name);
    if (!db.delete(key, 0, key.length, RemovalReason.deleted)) continue;
    effects.changed(db, key, 1);
    effects.notify(db, EventClass.generic, 'del', key);
    if (effects.propagates) effects.propagateAs(['DEL', key]);
  }
}

const info = searchCommand(
  'FT.INFO',
  ['readonly', 'fast'],
  ['read', 'fast'],
  (call, host, state) => {
    if (call.argc < 2) throw wrongArity('FT.INFO');
    const index = indexAt(call, 1, host, state);
    let mode: 'LOCAL' | 'PRIMARY' | 'CLUSTER' = 'LOCAL';
    let allowsSomeShards = false;
    for (const words = new ArgumentReader(wordsFrom(call, 2)); words.remaining > 0; ) {
      const { keyword } = words;
      const word = words.next();
      if (keyword === 'LOCAL' || keyword === 'PRIMARY' || keyword === 'CLUSTER') mode = keyword;
      else if (/^(ALL|SOME)SHARDS$/.test(keyword)) allowsSomeShards = keyword === 'SOMESHARDS';
      else if (!/^(IN)?CONSISTENT$/.test(keyword)) throw unexpected(word);
      if (mode !== 'LOCAL' && state.peer === undefined) {
        throw failure(`ERR ${mode} option is not valid in this configuration`);
      }
    }
    // No background work runs while a test's clock stands still, and the test may be polling for `ready`.
    if (call.clock.isMovedByHand) finish(index.catchUp());
    if (mode !== 'LOCAL') return state.peer?.info(call, index, mode, allowsSomeShards);
    const layout = NODE_REDIS_4.test(host.libraryOf(call)) ? infoForNodeRedis4 : infoOf;
    writeInfo(call.reply, layout(index));
  },
);

const list = searchCommand(
  'FT._LIST',
  ['readonly', 'admin'],
  ['read', 'admin', 'slow'],
  (call, _host, { registry }) => {
    if (call.argc !== 1) throw wrongArity('FT._LIST');
    writeInfo(
      call.reply,
      registry.indexesIn(call.db).map(({ schema }) => schema.name),
    );
  },
);

function aliasSetter(name: string, replaces: boolean): SearchCommand {
  return searchCommand(name, ['write', 'fast'], ['write', 'fast'], (call, host, state) => {
    if (call.argc !== 3) throw wrongArity(name);
    const index = indexAt(call, 2, host, state);
    const previous = state.registry.aliasesIn(call.db).get(wordAt(call, 1));
    if (previous !== undefined && !replaces) throw ALIAS_EXISTS;
    if (previous !== undefined) checkAccess(host.callerOf(call), previous.schema);
    const change = () => state.registry.setAlias(wordAt(call, 1), index);
    define(call, state, change, replaces ? undefined : ALIAS_EXISTS);
  });
}

const aliasDel = searchCommand(
  'FT.ALIASDEL',
  ['write', 'fast'],
  ['write', 'fast'],
  (call, host, state) => {
    const { registry } = state;
    if (call.argc !== 2) throw wrongArity('FT.ALIASDEL');
    const index = registry.aliasesIn(call.db).get(wordAt(call, 1));
    if (index !== undefined) checkAccess(host.callerOf(call), index.schema);
    define(call, state, () => registry.deleteAlias(call.db, wordAt(call, 1)));
  },
);

const aliasList = searchCommand(
  'FT._ALIASLIST',
  ['readonly', 'admin'],
  ['read', 'admin', 'slow'],
  (call, _host, { registry }) => {
    if (call.argc !== 1) throw wrongArity('FT._ALIASLIST');
    const aliases = registry.aliasesIn(call.db);
    // GLIDE takes no map here.
    call.reply.array(2 * aliases.size);
    for (const [alias, { schema }] of aliases) {
      call.reply.latin1(alias);
      call.reply.latin1(schema.name);
    }
  },
);

/** valkey-search lists it, and answers like this unless it was started in its developers' mode. */
const debug = searchCommand(
  'FT._DEBUG',
  ['readonly', 'admin'],
  ['read', 'admin', 'slow'],
  (call) => {
    const quoted = wordsFrom(call, 1).map((word) => `'${word.slice(0, MAX_QUOTED_ARGUMENT)}' `);
    throw unknownCommand(call.text(0), quoted.join('').trimEnd());
  },
);

export const INDEX_COMMANDS: readonly SearchCommand[] = [
  create,
  dropIndex,
  info,
  list,
  aliasSetter('FT.ALIASADD', false),
  aliasSetter('FT.ALIASUPDATE', true),
  aliasDel,
  aliasList,
  debug,
];
