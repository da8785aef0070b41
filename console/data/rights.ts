/**
 * Finds out which changes the server would accept from this user, on this node.
 *
 * ACL DRYRUN is for administrators. But any user can queue requests after MULTI, where they are checked, and discard them.
 */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { deleteKey, expireKey, isEditable, KINDS, renameKey } from './edits.js';
import { type CommandWords, isRedirect, type Reply, withoutErrors } from './replies.js';
import type { Reading } from './values.js';

type Action = 'add' | 'edit' | 'remove' | 'expire' | 'rename' | 'delete';
export type AllowedActions = ReadonlySet<Action>;

const ROW = { cells: ['0', '0', '0'] };

const isRefusal = (reply: Reply | undefined): reply is ReplyError =>
  reply instanceof ReplyError && (reply.code === 'NOPERM' || reply.code === 'READONLY');

export class RightsReader {
  /** Commands that the user may not run on any key. They are not tried again, as each denial counts in ACL LOG. */
  private readonly forbidden = new Set<unknown>();
  private hasWritableKey = false;

  *ofKey(key: string, type: string): Reading<AllowedActions> {
    const shown = KINDS.get(type);
    const kind = isEditable(shown) ? shown : undefined;
    const changes = {
      add: kind?.add(
        key,
        kind.inputs.map(() => '0 0'),
      ),
      edit: kind?.edit?.(key, ROW, '1'),
      remove: kind?.remove?.(key, ROW),
      expire: expireKey(key, '1', -1),
      rename: renameKey(key, key),
      delete: deleteKey(key),
    };
    const probes = Object.entries(changes).flatMap(([action, change]) =>
      (change?.requests ?? []).map((request) => ({ action: action as Action, request })),
    );
    const allowed = yield* this.allowed(
      key,
      probes.map(({ request }) => request),
    );
    const rights = new Set(probes.map(({ action }) => action));
    for (const [i, { action }] of probes.entries()) if (!allowed[i]) rights.delete(action);
    this.hasWritableKey ||= rights.size > 0;
    return rights;
  }

  /**
   * Whether the user may create (`add`) or delete any keys at all. One who may read `sample` but not change it counts as
   * a reader, until a key turns out to be writable.
   */
  *ofDatabase(sample: string): Reading<AllowedActions> {
    // Few servers have time series, and an unknown command would pass for an allowed one.
    const kinds = [...new Set(KINDS.values())]
      .filter(isEditable)
      .filter(({ label }) => label !== 'series');
    const adds = kinds.flatMap(
      (kind) =>
        kind.add(
          sample,
          kind.inputs.map(() => '0 0'),
        ).requests,
    );
    const probes = [['TYPE', sample], ...deleteKey(sample).requests, ...adds];
    const [isReadable, ...allowed] = yield* this.allowed(sample, probes);
    this.hasWritableKey ||= allowed.includes(true);
    const isOpen = !isReadable || this.hasWritableKey;
    const [mayDelete, ...mayAdd] = allowed.map(
      (one, i) => one || (isOpen && !this.forbidden.has(probes[i + 1]?.[0])),
    );
    const rights = new Set<Action>(mayDelete ? ['delete'] : []);
    return mayAdd.includes(true) ? rights.add('add') : rights;
  }

  private *allowed(key: string, probes: readonly CommandWords[]): Reading<boolean[]> {
    const open = probes.filter(([name]) => !this.forbidden.has(name));
    if (open.length === 0) return probes.map(() => false);
    // On its own: the probes must never be sent without it.
    const [multi] = this.forbidden.has('MULTI') ? [] : yield [['MULTI']];
    if (multi !== 'OK') return yield* this.allowedWithoutMulti(key, probes, multi);
    const replies = yield [...open, ['DISCARD']];
    withoutErrors(replies.filter(isRedirect));
    for (const [i, [name]] of open.entries()) this.note(name, replies[i]);
    return probes.map((probe) => {
      const reply = replies[open.indexOf(probe)];
      return reply !== undefined && !isRefusal(reply) && !this.forbidden.has(probe[0]);
    });
  }

  /** A SET with a wrong option stands for all writes: ACL is checked before the options. */
  private *allowedWithoutMulti(
    key: string,
    probes: readonly CommandWords[],
    multi: Reply | undefined,
  ) {
    this.note('MULTI', multi);
    const replies: Reply[] = this.forbidden.has('SET') ? [] : yield [['SET', key, '', 'NX', 'XX']];
    withoutErrors(replies.filter(isRedirect));
    this.note('SET', replies[0]);
    const writes = probes.filter(([name]) => name !== 'TYPE');
    if (this.forbidden.has('SET')) for (const [name] of writes) this.forbidden.add(name);
    const mayWrite = replies.length > 0 && !isRefusal(replies[0]);
    const [type]: Reply[] =
      mayWrite || writes.length === probes.length ? [] : yield [['TYPE', key]];
    return probes.map(([name]) => (name === 'TYPE' ? !isRefusal(type) : mayWrite));
  }

  private note(name: unknown, reply: Reply | undefined): void {
    const message = reply instanceof ReplyError ? reply.message : '';
    if (/^(NOPERM .* to run the|ERR unknown command)/.test(message)) this.forbidden.add(name);
  }
}
