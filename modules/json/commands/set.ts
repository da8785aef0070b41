/** The commands that set and delete values of any kind: JSON.SET, MSET, MERGE, DEL and FORGET. */
import { wrongArity } from '../../../protocol/refusals/common.js';
import { Refusal } from '../../../protocol/refusals/refusal.js';
import { type Call, EventClass, key } from '../../module.js';
import { distinct, Place } from '../path/place.js';
import type { Selection, Vacancy } from '../path/walker.js';
import { initialCapacity } from '../tree/memory.js';
import { isObject, kindOf, type Node } from '../tree/nodes.js';
import { COMMAND_SYNTAX, NEW_KEY_NOT_ROOT } from '../tree/refusals.js';
import { unlessPathMisses } from './get.js';
import { jsonCommand, type Session, writes } from './session.js';

type Condition = 'nx' | 'xx' | null;

const set = jsonCommand(
  writes('JSON.SET', -4, ['update'], ['denyoom']),
  (call, session) => {
    const condition = call.argc === 4 ? null : readCondition(call);
    const apply = planSet(call, session, 1, condition, NEW_KEY_NOT_ROOT);
    if (apply === null) return call.reply.nil();
    apply('json.set');
    call.reply.ok();
  },
  5,
);

function readCondition(call: Call): Condition {
  if (call.is(4, 'nx')) return 'nx';
  if (call.is(4, 'xx')) return 'xx';
  throw COMMAND_SYNTAX;
}

/**
 * Checks `key path json` from argument `i` on, and returns the function that makes the change. Returns null if the
 * condition is not met.
 *
 * @param notRoot - The error for a missing key with a path other than the root.
 */
function planSet(
  call: Call,
  session: Session,
  i: number,
  condition: Condition,
  notRoot: Refusal,
): ((event: string) => void) | null {
  const root = session.write(call, i);
  const path = session.path(call, i + 1);
  if (path.isRoot) {
    if (condition === (root === null ? 'xx' : 'nx')) return null;
    const value = session.value(call, i + 2);
    session.checkRoom(call, null, [value]);
    return (event) => session.store(call, event, i, value);
  }
  if (root === null) throw notRoot;
  const selection = session.select(root, path, 'set');
  const { matches, vacancies } = selection;
  if (condition !== null && (condition === 'nx' ? matches : vacancies).length > 0) return null;
  const value = session.value(call, i + 2, selection.depth);
  session.checkRoom(call, root, [value], matches.length + vacancies.length);
  return (event) => {
    for (const place of matches) session.editor.replace(place, value);
    addMembers(session, vacancies, value);
    session.commit(call, event, i);
  };
}

function addMembers({ editor }: Session, vacancies: readonly Vacancy[], value: Node): void {
  const [first] = vacancies;
  if (first === undefined) return;
  for (const object of distinct(vacancies.map((vacancy) => vacancy.object))) {
    editor.addMember(object, first.name, value);
  }
}

/**
 * All triples are checked first, against the documents as they were. One that an earlier triple has made impossible is
 * passed over, as in valkey-json, and is not propagated: a replica with other limits might apply it.
 */
const mset = jsonCommand(
  { ...writes('JSON.MSET', -4, [], ['denyoom']), keys: [key(1, ['RW', 'update'], -3, 3)] },
  (call, session) => {
    if (call.argc % 3 !== 1) throw wrongArity('JSON.MSET');
    const triples = Array.from({ length: (call.argc - 1) / 3 }, (_, n) => 1 + 3 * n);
    const plan = (i: number) => planSet(call, session, i, null, COMMAND_SYNTAX);
    for (const i of triples) {
      plan(i);
      session.workspace.reset();
    }
    const applied = triples.filter((i) => {
      try {
        plan(i)?.('json.mset');
        return true;
      } catch (error) {
        if (error instanceof Refusal) return false;
        throw error;
      } finally {
        session.workspace.reset();
      }
    });
    if (applied.length > 0 && applied.length < triples.length) {
      const words = applied.flatMap((i) => [call.bytes(i), call.bytes(i + 1), call.bytes(i + 2)]);
      call.effects.propagateAs(['JSON.MSET', ...words]);
    }
    call.reply.ok();
  },
);

/** Not in valkey-json. The path is as for JSON.SET, and the patch as in RFC 7396. */
const merge = jsonCommand(writes('JSON.MERGE', 4, ['update'], ['denyoom']), (call, session) => {
  const root = session.write(call);
  const path = session.path(call, 2);
  if (root === null) {
    if (!path.isRoot) throw NEW_KEY_NOT_ROOT;
    const value = withoutNulls(session, session.value(call, 3));
    session.checkRoom(call, null, [value]);
    session.store(call, 'json.merge', 1, value);
    return call.reply.ok();
  }
  const selection = session.select(root, path, 'set');
  const { matches, vacancies } = selection;
  const patch = session.value(call, 3, selection.depth);
  session.checkRoom(call, root, [patch], matches.length + vacancies.length);
  for (const place of outermost(selection)) mergeInto(session, place, patch);
  if (kindOf(patch) !== 'null' && vacancies.length > 0) {
    addMembers(session, vacancies, withoutNulls(session, patch));
  }
  session.commit(call, 'json.merge');
  call.reply.ok();
});

/** The matches that are not below another one. */
function outermost({ matches }: Selection): Place[] {
  const all = new Set(matches.map(({ identity }) => identity));
  const isBelow = ({ parent }: Place): boolean =>
    parent !== null && (all.has(parent.identity) || isBelow(parent));
  return [...all].filter((place) => !isBelow(place));
}

function mergeInto(session: Session, target: Place, patch: Node): void {
  const { editor } = session;
  if (kindOf(patch) === 'null' && target.parent !== null) return editor.remove(target);
  if (!isObject(patch) || !isObject(target)) {
    return editor.replace(target, withoutNulls(session, patch));
  }
  for (const members = session.children(patch); members.next(); ) {
    const [name, value] = [members.name, new Place(members)];
    const present = session.children(target);
    if (present.find(name)) mergeInto(session, target.child(present), value);
    else if (kindOf(value) !== 'null') editor.addMember(target, name, withoutNulls(session, value));
  }
}

/** What a patch makes of nothing: its objects without their null members. Arrays stay as they are. */
function withoutNulls(session: Session, patch: Node): Node {
  if (!isObject(patch)) return patch;
  const { packer } = session.workspace.reader;
  const write = (object: Node) => {
    const start = packer.open();
    let count = 0;
    for (const members = session.children(object); members.next(); ) {
      if (kindOf(members) === 'null') continue;
      packer.node(members.name);
      if (isObject(members)) write(members);
      else packer.node(members);
      count++;
    }
    packer.close(start, true, count, initialCapacity(count, true));
  };
  const at = packer.used;
  write(patch);
  return packer.finishArgument(at);
}

function deleteValues(call: Call, session: Session): void {
  const { reply } = call;
  const root = session.write(call);
  if (root === null) return reply.integer(0);
  const path = session.path(call, 2);
  if (path.isRoot) {
    call.db.delete(call.buffer, call.start(1), call.end(1));
    call.changed(1, EventClass.generic, 'json.del');
    return reply.integer(1);
  }
  const matches = unlessPathMisses(() => session.select(root, path, 'delete').matches);
  if (matches === null || (matches.length === 0 && !path.isJsonPath)) return reply.integer(0);
  const places = distinct(matches).filter(({ parent }) => parent !== null);
  for (const place of places) session.editor.remove(place);
  session.commit(call, 'json.del');
  reply.integer(places.length);
}

export const SET_COMMANDS = [
  set,
  mset,
  merge,
  jsonCommand(writes('JSON.DEL', -2, ['delete']), deleteValues, 3),
  jsonCommand(writes('JSON.FORGET', -2, ['delete']), deleteValues, 3),
];
