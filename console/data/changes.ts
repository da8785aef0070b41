/**
 * Carries out a change, unless another client has changed what it rests on.
 *
 * The check and the requests run under WATCH. That fails at any write to the key, so on a busy key they run as a script
 * instead, which is atomic too but needs other permissions.
 */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { type CommandWords, hasCode, listOf, type Reply, withoutErrors } from './replies.js';
import { type Reading, scoreText } from './values.js';
import { AlreadyDone, PartlyDone, type Write } from './write.js';

export interface Change {
  /** Empty for a change of the server itself. */
  readonly key: string;
  /** Several run as a transaction. */
  readonly requests: readonly CommandWords[];
  readonly guard?: Precondition;
  /** The error when the last reply is null or 0. Without it, those replies are fine. */
  readonly conflict?: string;
  /** For a request that drops the key's time to live, which is then set again. */
  readonly restoresTtl?: boolean;
  /** For an edit: the requests that read what it changes, each with its reply once the edit has run. */
  readonly results?: readonly ExpectedReply[];
  /** Plans the edit again, for other replies to those requests. */
  readonly over?: (replies: readonly string[]) => Change;
}

/** The data is not as a change expects it. */
export class Conflict extends Error {
  /** What the user may choose to do nevertheless, the text of its button, and the value that it would replace. */
  readonly anyway:
    | { readonly action: string; readonly change: Change; readonly theirs?: string }
    | undefined;

  constructor(message: string, anyway?: Conflict['anyway']) {
    super(message);
    this.anyway = anyway;
  }
}

/** A request, the reply that it must still get, and the error if that is not the guard's. */
export type ExpectedReply = readonly [request: CommandWords, reply: string, conflict?: Conflict];

/** A request that reads what an edit changes, with its reply before and after that. */
export type Edited = readonly [request: CommandWords, before: string, after: string];

/** A condition that must hold when a change is sent: expected replies, or a function that reads the data. */
type Precondition = { readonly conflict: Conflict } & (
  | { readonly checks: readonly ExpectedReply[] }
  | { holds(): Reading<boolean> }
);

/** @throws {Error} When it is rejected, or conflicts with another client's change. */
export function* applyChange(change: Change, write: Write): Reading<void> {
  try {
    yield* send(change, write);
  } catch (error) {
    const { over, results } = change;
    if (!(error instanceof Conflict) || results === undefined) throw error;
    const replies = yield results.map(([request]) => request);
    const differing = results.flatMap(([, wanted], i) => (isSame(replies[i], wanted) ? [] : i));
    if (differing.length === 0) throw new AlreadyDone();
    const now = replies.map(textIn);
    if (over === undefined || !now.every((text) => text !== null)) throw error;
    throw new Conflict('This has changed since the page read it, so your value was not saved.', {
      action: 'Save anyway',
      change: over(now),
      theirs: differing.map((i) => now[i]).join('\n'),
    });
  }
}

function* send(change: Change, write: Write): Reading<void> {
  const { conflict, guard, requests } = change;
  if (requests.length === 0 && guard === undefined) return;
  const all = yield* guard === undefined ? write.send(requests) : guarded(change, guard, write);
  const replies = all.slice(0, requests.length);
  const failure = replies.find((reply) => reply instanceof ReplyError);
  if (failure && !replies.every((reply) => reply instanceof ReplyError)) {
    throw new PartlyDone(failure.message);
  }
  const last = withoutErrors(all)[requests.length - 1];
  if (conflict !== undefined && !last) throw new Conflict(conflict);
}

/** The lists of requests with which `applyChange` can make a change. The user must be allowed all requests of one. */
export function waysOf(change: Change): CommandWords[][] {
  const { guard, key, requests } = change;
  if (guard === undefined) return [[...requests]];
  const all = [...readsOf(change, guard), ...requests];
  const scripted = 'checks' in guard ? [[['EVAL', '', 1, key], ...all]] : [];
  return [[['WATCH', key], ['MULTI'], ['EXEC'], ...all], ...scripted];
}

function readsOf({ key, restoresTtl }: Change, guard: Precondition): CommandWords[] {
  const checks = 'checks' in guard ? guard.checks.map(([request]) => request) : [];
  return restoresTtl ? [...checks, ['PEXPIRETIME', key]] : checks;
}

const MAX_ATTEMPTS = 20;

function* guarded(change: Change, guard: Precondition, write: Write): Reading<Reply[]> {
  let refusal: unknown = null;
  try {
    const replies = yield* watched(change, guard, write);
    if (replies !== null) return replies;
  } catch (error) {
    // A forbidden EXEC is reported as EXECABORT.
    if (!hasCode(error, 'NOPERM', 'EXECABORT')) throw error;
    refusal = error;
  }
  if (!('checks' in guard)) throw refusal ?? guard.conflict;
  const [scripted = null] = yield* write.send([scriptOf(change, guard.checks)]);
  if (typeof scripted === 'number') throw guard.checks[scripted]?.[2] ?? guard.conflict;
  if (!hasCode(scripted, 'NOPERM')) return listOf(withoutErrors([scripted])[0]);
  if (refusal !== null) throw refusal;
  for (let attempt = 1; attempt < MAX_ATTEMPTS; attempt++) {
    const replies = yield* watched(change, guard, write);
    if (replies !== null) return replies;
  }
  throw new Error('The key changes all the time, so nothing was saved. A user with EVAL can.');
}

/** Returns null if the key was written to between the check and the requests. */
function* watched(change: Change, guard: Precondition, write: Write): Reading<Reply[] | null> {
  const { key, requests, restoresTtl } = change;
  const [, ...replies] = withoutErrors(yield [['WATCH', key], ...readsOf(change, guard)]);
  if ('holds' in guard && !(yield* guard.holds())) throw guard.conflict;
  for (const [i, [, reply, conflict]] of ('checks' in guard ? guard.checks : []).entries()) {
    if (!isSame(replies[i], reply)) throw conflict ?? guard.conflict;
  }
  const expiresAt = restoresTtl ? Number(replies.at(-1)) : -1;
  const restore = expiresAt < 0 ? [] : [['PEXPIREAT', key, expiresAt]];
  // On its own: if MULTI is rejected, the requests must not run without it.
  withoutErrors(yield [['MULTI']]);
  const results = withoutErrors(yield* write.send([...requests, ...restore, ['EXEC']])).at(-1);
  return Array.isArray(results) ? results : null;
}

function textIn(reply: Reply | undefined): string | null {
  const [value] = [reply].flat(2);
  return typeof value === 'number' ? scoreText(value) : typeof value === 'string' ? value : null;
}

const isSame = (reply: Reply | undefined, expected: string): boolean =>
  textIn(reply) === expected || (expected !== '' && reply === Number(expected));

/**
 * ARGV has whether to restore the TTL, the number of checks, their replies, and then checks and requests after their
 * lengths. Returns the index of a check that fails, or the replies up to the first error.
 */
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
  if not now or now ~= expected then return i - 1 end
end
local expiry, replies = ARGV[1] == '1' and redis.call('PEXPIRETIME', KEYS[1]) or -1, {}
if expiry >= 0 and not redis.acl_check_cmd('PEXPIREAT', KEYS[1], 0) then return redis.error_reply('NOPERM PEXPIREAT') end
for i = checks + 1, #requests do
  local reply = redis.pcall(unpack(requests[i]))
  replies[i - checks] = reply
  if type(reply) == 'table' and reply.err then break end
end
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
