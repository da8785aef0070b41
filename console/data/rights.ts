/**
 * Finds out which changes the server would accept from this user, by probing the requests that each one sends.
 *
 * ACL DRYRUN is for administrators. But requests are also checked when they are queued after MULTI, and can then be
 * discarded. For a user without MULTI, a script asks. Without both, each request is sent in a form that does nothing.
 */
import { type Change, waysOf } from './changes.js';
import {
  addElement,
  createKey,
  deleteKey,
  type EditableKind,
  expireKey,
  isEditable,
  KINDS,
  renameKey,
} from './edits.js';
import {
  type CommandWords,
  errorIn,
  hasCode,
  isRedirect,
  isUnknownCommand,
  type Reply,
  withoutErrors,
} from './replies.js';
import { REDIS_TYPES, type Reading, type Shown } from './values.js';

/** `delete` checks the key first, and `unlink` does not. */
type Action = 'add' | 'edit' | 'remove' | 'expire' | 'rename' | 'delete' | 'unlink';
export type AllowedActions = ReadonlySet<Action>;

const ROW = { cells: ['0', '0', '0'] };
const inputsOf = (kind: EditableKind) => kind.inputs.map(() => '0 0');

export function changesOfKey(
  key: string,
  type: string,
): Partial<Record<Action, Change | undefined>> {
  const shown = KINDS.get(type);
  const kind = isEditable(shown) ? shown : undefined;
  return {
    add: kind && addElement(key, type, inputsOf(kind)),
    edit: kind?.edit?.(key, ROW, '1'),
    remove: kind?.remove?.(key, ROW),
    expire: expireKey(key, '1', { type, expiresAtMs: -1 }),
    rename: renameKey(key, key),
    delete: deleteKey(key, {} as Shown),
    unlink: deleteKey(key),
  };
}

/** `unlink`, and the creation of each type by its name. */
export function changesOfDatabase(key: string): Record<string, Change> {
  const creations = [...KINDS].flatMap(([type, kind]) =>
    isEditable(kind) && !REDIS_TYPES.has(type)
      ? [[type, createKey(key, kind, inputsOf(kind))]]
      : [],
  );
  return { unlink: deleteKey(key), ...Object.fromEntries(creations) };
}

const ASKING_SCRIPT = `
local isKnown, isAllowed = pcall(redis.acl_check_cmd, unpack(ARGV))
return isKnown and isAllowed and 1 or 0`;

const ABSENT = `\0console probe ${Date.now()}`;

/** The requests of the changes without a guard, with arguments that are invalid or name nothing. ACL is checked first. */
function inertFormOf([name = '', key = '', ...rest]: CommandWords): CommandWords | undefined {
  return {
    SET: [name, key, '', 'NX', 'XX'],
    RENAMENX: [name, key, key],
    UNLINK: [name, key + ABSENT],
    SREM: [name, key, ABSENT],
    XDEL: [name, key, ABSENT],
    'TS.DEL': [name, key, ABSENT, ABSENT],
    CLIENT: [name, key, 'ID', 0],
    CONFIG: [name, key, rest[0] ?? '', ABSENT],
  }[name];
}

const isAccepted = (reply: Reply | undefined) =>
  !hasCode(reply, 'NOPERM', 'READONLY') && !isUnknownCommand(reply);

const CONTROLS = /^(WATCH|MULTI|EXEC)$/;

/** For one user on one node. */
export class RightsReader {
  /** Commands that the user may not run on any key. They are not tried again, as each denial counts in ACL LOG. */
  private readonly forbidden = new Set<unknown>();

  /** Returns the names of the allowed changes. */
  *allowed<Name extends string>(
    changes: Partial<Record<Name, Change | undefined>>,
  ): Reading<Set<Name>> {
    const entries = Object.entries(changes) as [Name, Change | undefined][];
    const ways = entries.flatMap(([name, change]) =>
      (change ? waysOf(change) : []).map((requests) => ({ name, requests })),
    );
    const all = ways.flatMap(({ requests }) => requests);
    const probes = [...new Map(all.map((request) => [`${request}`, request])).values()];
    const accepted = new Set((yield* this.accepted(probes)).map(String));
    const open = ways.filter(({ requests }) => requests.every((one) => accepted.has(`${one}`)));
    return new Set(open.map(({ name }) => name));
  }

  private *accepted(probes: readonly CommandWords[]): Reading<CommandWords[]> {
    const watches = probes.filter(([name]) => name === 'WATCH');
    const others = probes.filter(
      ([name]) => !CONTROLS.test(`${name}`) && !this.forbidden.has(name),
    );
    // Whichever of these is rejected, the connection is outside a transaction afterwards.
    const controls = [['MULTI'], ['DISCARD'], ...watches, ['MULTI'], ['EXEC']];
    const passed = this.forbidden.has('MULTI') ? [] : yield* this.attempt(controls);
    if (passed[0] !== controls[0] || passed[1] !== controls[1]) {
      return yield* this.acceptedWithoutMulti(probes);
    }
    // On its own: the probes must never be sent without it.
    withoutErrors(yield [['MULTI']]);
    return [...passed, ...(yield* this.attempt([...others, ['DISCARD']]))];
  }

  private *acceptedWithoutMulti(probes: readonly CommandWords[]): Reading<CommandWords[]> {
    const key = probes.find(([name]) => name === 'UNLINK')?.[1];
    const set =
      key === undefined || this.forbidden.has('SET') ? [] : [['SET', key, '', 'NX', 'XX']];
    // Only a real request shows whether the node is a read-only replica, or has the key's slot.
    const replies: Reply[] = yield set;
    this.note('SET', replies[0]);
    if (hasCode(replies[0], 'READONLY')) return [];
    if (!this.forbidden.has('EVAL') && (yield* this.attempt([['EVAL', '', 0]])).length > 0) {
      const answers = yield probes.map((probe) => ['EVAL', ASKING_SCRIPT, 0, ...probe]);
      return probes.filter((_, i) => withoutErrors(answers)[i] === 1);
    }
    const open = probes.filter((probe) => inertFormOf(probe) && !this.forbidden.has(probe[0]));
    const answers = yield open.map((probe) => inertFormOf(probe) as CommandWords);
    return open.filter(([name], i) => {
      // UNLINK is asked about another key, which may be in another slot.
      if (name !== 'UNLINK' || !isRedirect(answers[i])) this.note(name, answers[i]);
      return isAccepted(answers[i]);
    });
  }

  /** Returns the requests that were accepted. */
  private *attempt(requests: CommandWords[]): Reading<CommandWords[]> {
    const replies = yield requests;
    return requests.filter(([name], i) => {
      this.note(name, replies[i]);
      return isAccepted(replies[i]) && !hasCode(replies[i], 'EXECABORT');
    });
  }

  /** @throws {ReplyError} A redirect. */
  private note(name: unknown, reply: Reply | undefined): void {
    if (isRedirect(reply)) throw reply;
    const isDenied = /^NOPERM .* to run the/.test(errorIn(reply)?.message ?? '');
    if (isDenied || isUnknownCommand(reply)) this.forbidden.add(name);
  }
}
