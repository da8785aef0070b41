/** PHSET, PHMSET, PHDEL and PHPATHDEL. */
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { block, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { filled } from '../store/collection.js';
import { Encoding, Type } from '../store/entry.js';
import {
  fieldsArgument,
  OF_PATH_HASH,
  type PathFieldArguments,
  readFields,
  readPathsWithFields,
  writePathHash,
} from './shared.js';
import { PathHash } from './value.js';

const FIELDS_AND_VALUES = fieldsArgument(
  block('data', [text('field'), text('value')], { multiple: true }),
);
const SETTING = {
  ...OF_PATH_HASH,
  arity: -7,
  flags: ['write', 'denyoom', 'fast'],
  keys: [key(1, ['RW', 'update'])],
  complexity: 'O(M log N) for M fields and N paths.',
} as const;
const DELETING = {
  ...OF_PATH_HASH,
  arity: -3,
  flags: ['write'],
  keys: [key(1, ['RW', 'delete'])],
} as const;

/** No older command can say a change of a path hash, so it is propagated as it came. */
function report(call: Call, event: string, changes: number): void {
  call.changed(1, EventClass.pathHash, event, changes);
  call.effects.usedNewerSyntax('verbatim');
}

/** @param existing - Null if the key is to be created. */
function setFields(
  call: Call,
  existing: PathHash | null,
  all: readonly PathFieldArguments[],
  event: string,
) {
  const fill = (value: PathHash) => {
    for (const { pathAt, from, to } of all) {
      const path = call.bytes(pathAt);
      for (let i = from; i < to; i += 2) value.set(path, call.bytes(i), call.bytes(i + 1));
    }
  };
  if (existing !== null) fill(existing);
  else {
    const { buffer, db, keyspace } = call;
    const { head } = filled(keyspace.collections.viewer(Type.pathHash, PathHash).create(), fill);
    db.addCollection(buffer, call.start(1), call.end(1), Type.pathHash, Encoding.pathHash, head);
  }
  const fields = all.reduce((sum, { from, to }) => sum + (to - from) / 2, 0);
  report(call, event, fields);
  call.reply.ok();
}

export const phset = command(
  {
    ...SETTING,
    name: 'phset',
    args: [
      keyArg(),
      text('path'),
      oneOf('condition', [word('FNX'), word('FXX')], { optional: true }),
      FIELDS_AND_VALUES,
    ],
    summary:
      'Sets fields at one path of a path hash, optionally only if none or all of them exist.',
  },
  (call) => {
    const mustExist = call.is(3, 'fxx');
    const hasCondition = mustExist || call.is(3, 'fnx');
    const { from, to } = readFields(call, hasCondition ? 4 : 3, 2);
    if (to !== call.argc) throw SYNTAX_ERROR;
    const value = writePathHash(call);
    if (hasCondition) {
      const path = value?.find(call.bytes(2));
      for (let i = from; i < to; i += 2) {
        if (Boolean(path?.get(call.bytes(i))) !== mustExist) return call.reply.nil();
      }
    }
    setFields(call, value, [{ pathAt: 2, from, to }], 'phset');
  },
  FAST_PATH,
);

export const phmset = command(
  {
    ...SETTING,
    name: 'phmset',
    args: [keyArg(), block('data', [text('path'), FIELDS_AND_VALUES], { multiple: true })],
    summary: 'Sets fields at several paths of a path hash.',
  },
  (call) => {
    const all = readPathsWithFields(call, 2);
    setFields(call, writePathHash(call), all, 'phmset');
  },
  FAST_PATH,
);

/** Replies with the count that `remove` returns. The key goes with its last path. */
function removeFrom(call: Call, event: string, remove: (value: PathHash) => number): void {
  const value = writePathHash(call);
  const removed = value === null ? 0 : remove(value);
  const isEmpty = value?.pathCount === 0;
  if (removed > 0) report(call, event, removed);
  if (isEmpty) call.removeEmptied(1);
  call.reply.integer(removed);
}

export const phdel = command(
  {
    ...DELETING,
    name: 'phdel',
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), text('path'), text('field', { optional: true, multiple: true })],
    complexity: 'O(M log N) for M fields removed and N paths.',
    summary: 'Deletes fields at one path of a path hash, or the whole path.',
  },
  (call) =>
    removeFrom(call, 'phdel', (value) => {
      const path = call.bytes(2);
      if (call.argc === 3) return value.removePath(path);
      let removed = 0;
      for (let i = 3; i < call.argc; i++) if (value.removeField(path, call.bytes(i))) removed++;
      return removed;
    }),
);

export const phpathdel = command(
  {
    ...DELETING,
    name: 'phpathdel',
    args: [keyArg(), text('path'), word('WITHSUBPATHS', { optional: true })],
    complexity: 'O(log N + M) for N paths and M fields removed.',
    summary: 'Deletes one path of a path hash, or all paths with a given prefix.',
  },
  (call) => {
    const isPrefix = call.argc === 4 && call.is(3, 'withsubpaths');
    if (call.argc > 3 && !isPrefix) throw SYNTAX_ERROR;
    const path = call.bytes(2);
    removeFrom(call, 'phpathdel', (value) =>
      isPrefix ? value.removeWithPrefix(path) : value.removePath(path),
    );
  },
);
