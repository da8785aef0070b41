/**
 * Carries out a change, unless another client has changed what it rests on.
 *
 * The check and the requests run under WATCH. That fails at any write to the key, so on a busy key they run as a script
 * instead, which is atomic too but needs other rights.
 */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { type CommandWords, listOf, type Reply, withoutErrors } from './replies.js';
import { type Reading, scoreText } from './values.js';

export interface Change {
  readonly key: string;
  /** Several run as a transaction. */
  readonly requests: readonly CommandWords[];
  readonly guard?: Precondition;
  /** The error when the last reply is null or 0. Without it, those replies are fine. */
  readonly conflict?: string;
  /** For a request that drops the key's time to live, which is then set again. */
  readonly restoresTtl?: boolean;
}

/** A request, and the reply that it must still get. */
export type ExpectedReply = readonly [request: CommandWords, reply: string];

/** A condition that must hold when a change is sent: expected replies, or a function that reads the data. */
type Precondition = { readonly conflict: string } & (
  | { readonly checks: readonly ExpectedReply[] }
  | { holds(): Reading<boolean> }
);

/** @throws {Error} When it is refused, or conflicts with another client's change. */
export function* applyChange(change: Change): Reading<void> {
  const { conflict, guard, requests } = change;
  const replies = guard === undefined ? yield [...requests] : yield* guarded(change, guard);
  const last = withoutErrors(replies)[requests.length - 1];
  if (conflict !== undefined && !last) throw new Error(conflict);
}

const MAX_ATTEMPTS = 20;

const isForbidden = (error: unknown) => error instanceof ReplyError && error.code === 'NOPERM';

function* guarded(change: Change, guard: Precondition): Reading<Reply[]> {
  let refusal: unknown = null;
  try {
    const replies = yield* watched(change, guard);
    if (replies !== null) return replies;
  } catch (error) {
    if (!isForbidden(error)) throw error;
    refusal = error;
  }
  if (!('checks' in guard)) throw refusal ?? new Error(guard.conflict);
  const [scripted = null] = yield [scriptOf(change, guard.checks)];
  if (scripted === null) throw new Error(guard.conflict);
  if (!isForbidden(scripted)) return listOf(withoutErrors([scripted])[0]);
  if (refusal !== null) throw refusal;
  for (let attempt = 1; attempt < MAX_ATTEMPTS; attempt++) {
    const replies = yield* watched(change, guard);
    if (replies !== null) return replies;
  }
  throw new Error('The key changes all the time, so nothing was saved. A user with EVAL can.');
}

/** Returns null if the key was written to between the check and the requests. */
function* watched(
  { key, requests, restoresTtl }: Change,
  guard: Precondition,
): Reading<Reply[] | null> {
  const checks = 'checks' in guard ? guard.checks : [];
  const expiry = restoresTtl ? [['PEXPIRETIME', key]] : [];
  const replies = withoutErrors(
    yield [['UNWATCH'], ['WATCH', key], ...checks.map(([request]) => request), ...expiry],
  );
  const holds =
    'holds' in guard
      ? yield* guard.holds()
      : checks.every(([, reply], i) => isSame(replies[2 + i], reply));
  if (!holds) throw new Error(guard.conflict);
  const expiresAt = restoresTtl ? Number(replies.at(-1)) : -1;
  const restore = expiresAt < 0 ? [] : [['PEXPIREAT', key, expiresAt]];
  // On its own: if MULTI is refused, the requests must not run without it.
  withoutErrors(yield [['MULTI']]);
  const results = withoutErrors(yield [...requests, ...restore, ['EXEC']]).at(-1);
  return Array.isArray(results) ? results : null;
}

function isSame(reply: Reply | undefined, expected: string): boolean {
  const value = [reply].flat(2)[0] ?? null;
  return value !== null && (typeof value === 'number' ? scoreText(value) : value) === expected;
}

/** ARGV has whether to restore the TTL, the number of checks, their replies, and then checks and requests after their lengths. */
const SCRIPT = `
local checks, requests = tonumber(ARGV[2]), {}
local at = 3 + checks
while ARGV[at] do
  local request = {unpack(ARGV, at + 1, at + ARGV[at])}
  if not redis.acl_check_cmd(unpack(request)) then return redis.error_reply('NOPERM ' .. request[1]) end
  requests[#requests + 1], at = request, at + #request + 1
end
for i = 1, checks do
  local now, expected = redis.call(unpack(requests[i])), ARGV[2 + i]
  while type(now) == 'table' do now = now.ok or now[1] end
  if type(now) == 'number' or requests[i][1] == 'ZSCORE' then now, expected = tonumber(now), tonumber(expected) end
  if not now or now ~= expected then return false end
end
local expiry, replies = ARGV[1] == '1' and redis.call('PEXPIRETIME', KEYS[1]) or -1, {}
if expiry >= 0 and not redis.acl_check_cmd('PEXPIREAT', KEYS[1], 0) then return redis.error_reply('NOPERM PEXPIREAT') end
for i = checks + 1, #requests do replies[i - checks] = redis.call(unpack(requests[i])) end
if expiry >= 0 then redis.call('PEXPIREAT', KEYS[1], string.format('%.0f', expiry)) end
return replies`;

function scriptOf(
  { key, requests, restoresTtl }: Change,
  checks: readonly ExpectedReply[],
): CommandWords {
  const all = [...checks.map(([request]) => request), ...requests];
  const head = [restoresTtl ? 1 : 0, checks.length, ...checks.map(([, reply]) => reply)];
  return [
    'EVAL',
    SCRIPT,
    1,
    key,
    ...head,
    ...all.flatMap((request) => [request.length, ...request]),
  ];
}
