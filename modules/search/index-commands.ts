/** The commands that make, describe and drop indexes and aliases. */
import { RemovalReason } from '../../datatypes/keyspace/removal-reason.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { unknownCommand } from '../../protocol/refusals/commands.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import { type Call, EventClass } from '../module.js';
import { checkAccess, indexAt, type SearchCommand, searchCommand, wordsFrom } from './access.js';
import { parseCreate, WIDEST_LIMITS } from './index/create.js';
import { infoOf } from './index/info.js';
import { finish } from './store/pace.js';
import { writeInfo } from './syntax/replies.js';
import { failure, unexpected, Words } from './syntax/words.js';

const MAX_QUOTED_ARGUMENT = 128;

/** Counts as a change, so the request goes to replicas and the AOF as it came. */
function succeed(call: Call): void {
  call.effects.dirty++;
  call.reply.ok();
}

const create = searchCommand(
  'FT.CREATE',
  ['write', 'denyoom', 'fast'],
  ['write', 'fast'],
  (call, host, { registry }) => {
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
    registry.create(call.db, schema);
    succeed(call);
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
    if (deletesDocuments) checkAccess(host.callerOf(call), index.schema, 'write');
    const keys = deletesDocuments ? index.keys() : [];
    state.registry.drop(index);
    // valkey-search knows neither aliases nor DD, and may be the replica.
    if (call.effects.propagates)
      call.effects.propagateAs([call.bytes(0), latin1(index.schema.name)]);
    deleteKeys(call, keys);
    succeed(call);
  },
);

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
    for (const words = new Words(wordsFrom(call, 2)); words.remaining > 0; ) {
      const { keyword } = words;
      const word = words.next();
      if (keyword === 'PRIMARY' || keyword === 'CLUSTER') {
        throw failure(`ERR ${keyword} option is not valid in this configuration`);
      }
      if (!/^(LOCAL|(ALL|SOME)SHARDS|(IN)?CONSISTENT)$/.test(keyword)) throw unexpected(word);
    }
    // No background work runs while a test's clock stands still, and the test may be polling for `ready`.
    if (call.clock.isMovedByHand) finish(index.catchUp());
    writeInfo(call.reply, infoOf(index));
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
    const previous = state.registry.aliasesIn(call.db).get(call.text(1));
    if (previous !== undefined && !replaces) throw failure('Alias already exists');
    if (previous !== undefined) checkAccess(host.callerOf(call), previous.schema);
    state.registry.setAlias(call.text(1), index);
    succeed(call);
  });
}

const aliasDel = searchCommand(
  'FT.ALIASDEL',
  ['write', 'fast'],
  ['write', 'fast'],
  (call, host, { registry }) => {
    if (call.argc !== 2) throw wrongArity('FT.ALIASDEL');
    const index = registry.aliasesIn(call.db).get(call.text(1));
    if (index !== undefined) checkAccess(host.callerOf(call), index.schema);
    registry.deleteAlias(call.db, call.text(1));
    succeed(call);
  },
);

const aliasList = searchCommand(
  'FT._ALIASLIST',
  ['readonly', 'admin'],
  ['read', 'admin', 'slow'],
  (call, _host, { registry }) => {
    if (call.argc !== 1) throw wrongArity('FT._ALIASLIST');
    const aliases = registry.aliasesIn(call.db);
    call.reply.map(aliases.size);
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
