/**
 * Compares each collection with a simple model after many random operations, with limits so low that values change
 * their encoding all the time, and with blocks moved between any two. `startServer` checks for leaks when a test ends.
 */
import t, { type Test } from 'tap';
import type { ReplyValue } from '../../api/index.js';
import type { Random } from '../../runtime/random.js';
import { IS_SEARCH, runSize } from '../helpers/long-run.js';
import { moverOf } from '../helpers/mover.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';

const OPERATIONS = Number(process.env.OPERATIONS ?? runSize(5000, 100_000));
/** Operations between two comparisons of the whole value. */
const PERIOD = 500;
/** Operations in each phase: values grow, then shrink, then only shrink. */
const PHASE = 500;
/** The chance that an operation grows the value, in tenths, for each phase. */
const GROWTH = [7, 3, 0] as const;
/** Operations sent at a time. */
const BATCH = 10;
/** Operations between two copies of the value, which must stay as it was. */
const COPY_PERIOD = 100;
/** Requests that change the entry, but not the value. */
const WITH_OTHER_ENTRY = [
  [['EXPIRE', 'k', 1000]],
  [['PERSIST', 'k']],
  [
    ['COPY', 'k', 'a longer key'],
    ['DEL', 'k'],
    ['COPY', 'a longer key', 'k'],
    ['DEL', 'a longer key'],
  ],
] as const;

/** A request, and the reply that the model expects. */
interface Step {
  readonly request: readonly (string | number)[];
  readonly reply: unknown;
}

interface Model {
  /** Whether elements have no order, so that they are sorted before a comparison. */
  readonly isUnordered: boolean;
  /** Makes a random request, which mostly adds if `grows` and mostly removes if not. */
  step(random: Random, grows: boolean): Step;
  /** Requests the whole value. */
  all(): Step;
}

/** Converts a reply for comparison: maps and sets become arrays. */
function plain(value: ReplyValue): unknown {
  if (Array.isArray(value)) return value.map(plain);
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  return value;
}

function sorted({ isUnordered }: Model, value: ReplyValue): unknown {
  const answer = plain(value);
  return isUnordered && Array.isArray(answer) ? answer.sort() : answer;
}

async function compare(
  t: Test,
  model: Model,
  settings: Readonly<Record<string, string>>,
  expectedForms: readonly string[],
): Promise<void> {
  const random = seeded(t);
  const { call, server } = await startServer(t, { config: settings });
  const moveSome = moverOf(server.engine);
  const forms = new Set<unknown>();
  let copied: string | null = null;
  for (let from = 0; from < OPERATIONS; from += BATCH) {
    const asked = Array.from({ length: BATCH }, (_, n) => nextStep(model, random, from + n));
    const form = call('OBJECT', 'ENCODING', 'k');
    const answers = await Promise.all(
      asked.map(({ request }) => {
        moveSome();
        return call(...request);
      }),
    );
    for (const [n, { request, reply, sorts }] of asked.entries()) {
      const answer = plain(answers[n] ?? null);
      const found = JSON.stringify(sorts && Array.isArray(answer) ? answer.sort() : answer);
      if (found === reply) continue;
      t.equal(found, reply, `operation ${from + n}: ${request.join(' ')}`);
      return;
    }
    forms.add(await form);
    if (from % COPY_PERIOD !== 0) continue;
    const { request, reply } = model.all();
    const ofCopy = request.map((word) => (word === 'k' ? 'copy' : word));
    if (copied !== null) t.equal(JSON.stringify(sorted(model, await call(...ofCopy))), copied);
    copied = (await call('COPY', 'k', 'copy', 'REPLACE')) === 1 ? JSON.stringify(reply) : null;
    for (const other of oneOf(random, WITH_OTHER_ENTRY)) await call(...other);
  }
  // A short run may miss an encoding by chance.
  if (!IS_SEARCH) return;
  t.ok(server.engine.context.arena.relocations.moved > 100, 'blocks were moved');
  forms.delete(null);
  t.strictSame([...forms].sort(), expectedForms);
}

/** A step with its reply as text, as the model goes on changing. */
function nextStep(model: Model, random: Random, i: number) {
  const looks = i % PERIOD === PERIOD - 1;
  const grows = random.int(10) < (GROWTH[Math.floor(i / PHASE) % 3] ?? 0);
  const { request, reply } = looks ? model.all() : model.step(random, grows);
  return { request, reply: JSON.stringify(reply), sorts: looks && model.isUnordered };
}

const VALUES = ['', 'a', 'b', '7', '-12', 'x'.repeat(20), 'y'.repeat(70), '9007199254740993'];

class ListModel implements Model {
  readonly isUnordered = false;
  private items: string[] = [];

  step(random: Random, grows: boolean): Step {
    const { items } = this;
    const value = oneOf(random, VALUES);
    const index = random.int(items.length + 2);
    if (!grows) return this.shrink(random, index, value);
    switch (random.int(5)) {
      case 0:
        return { request: ['LINDEX', 'k', index], reply: items[index] ?? null };
      case 1:
        return { request: ['LPUSH', 'k', value], reply: items.unshift(value) };
      case 2: {
        const pivot = oneOf(random, VALUES);
        const at = items.indexOf(pivot);
        if (at >= 0) items.splice(at + 1, 0, value);
        const reply = at >= 0 ? items.length : items.length === 0 ? 0 : -1;
        return { request: ['LINSERT', 'k', 'AFTER', pivot, value], reply };
      }
      case 3:
        if (index >= items.length) return { request: ['LLEN', 'k'], reply: items.length };
        items[index] = value;
        return { request: ['LSET', 'k', index, value], reply: 'OK' };
      default:
        return { request: ['RPUSH', 'k', value], reply: items.push(value) };
    }
  }

  private shrink(random: Random, index: number, value: string): Step {
    const { items } = this;
    switch (random.int(5)) {
      case 0: {
        const at = items.indexOf(value);
        if (at >= 0) items.splice(at, 1);
        return { request: ['LREM', 'k', 1, value], reply: at >= 0 ? 1 : 0 };
      }
      case 1: {
        const stop = index + random.int(4);
        return { request: ['LRANGE', 'k', index, stop], reply: items.slice(index, stop + 1) };
      }
      case 2: {
        this.items = items.slice(1, Math.max(1, items.length - 1));
        return { request: ['LTRIM', 'k', 1, -2], reply: 'OK' };
      }
      case 3:
        return { request: ['LPOP', 'k'], reply: items.shift() ?? null };
      default:
        return { request: ['RPOP', 'k'], reply: items.pop() ?? null };
    }
  }

  all(): Step {
    return { request: ['LRANGE', 'k', 0, -1], reply: this.items };
  }
}

class HashModel implements Model {
  readonly isUnordered = true;
  private readonly fields = new Map<string, string>();

  step(random: Random, grows: boolean): Step {
    const { fields } = this;
    const field = `f${random.int(40)}`;
    const value = oneOf(random, VALUES);
    const kind = random.int(4);
    if (kind === 0) return { request: ['HGET', 'k', field], reply: fields.get(field) ?? null };
    if (kind === 1) return { request: ['HLEN', 'k'], reply: fields.size };
    if (!grows) return { request: ['HDEL', 'k', field], reply: fields.delete(field) ? 1 : 0 };
    const reply = fields.has(field) ? 0 : 1;
    fields.set(field, value);
    return { request: ['HSET', 'k', field, value], reply };
  }

  all(): Step {
    return { request: ['HKEYS', 'k'], reply: [...this.fields.keys()].sort() };
  }
}

class SetModel implements Model {
  readonly isUnordered = true;
  private readonly members = new Set<string>();

  step(random: Random, grows: boolean): Step {
    const { members } = this;
    const few = random.int(8);
    const member = few === 0 ? oneOf(random, VALUES) : `${random.int(30)}`;
    const isMember = members.has(member);
    switch (random.int(4)) {
      case 0:
        return { request: ['SISMEMBER', 'k', member], reply: isMember ? 1 : 0 };
      case 1:
        return { request: ['SCARD', 'k'], reply: members.size };
      default:
        if (grows) members.add(member);
        else members.delete(member);
        return {
          request: [grows ? 'SADD' : 'SREM', 'k', member],
          reply: grows !== isMember ? 1 : 0,
        };
    }
  }

  all(): Step {
    return { request: ['SMEMBERS', 'k'], reply: [...this.members].sort() };
  }
}

class SortedSetModel implements Model {
  readonly isUnordered = false;
  private readonly scores = new Map<string, number>();

  private order(): string[] {
    const before = (one: string, other: string) => (one < other ? -1 : 1);
    return [...this.scores]
      .sort(([one, a], [other, b]) => a - b || before(one, other))
      .map(([member]) => member);
  }

  step(random: Random, grows: boolean): Step {
    const { scores } = this;
    const member = `m${random.int(60)}`;
    const score = random.int(20) - 10;
    const known = scores.get(member);
    switch (random.int(6)) {
      case 0: {
        const rank = this.order().indexOf(member);
        return { request: ['ZRANK', 'k', member], reply: rank < 0 ? null : rank };
      }
      case 1: {
        const count = [...scores.values()].filter((one) => one >= score && one < 7).length;
        return { request: ['ZCOUNT', 'k', score, '(7'], reply: count };
      }
      case 2: {
        if (grows) return { request: ['ZCARD', 'k'], reply: scores.size };
        const first = this.order().slice(2, 4);
        for (const one of first) scores.delete(one);
        return { request: ['ZREMRANGEBYRANK', 'k', 2, 3], reply: first.length };
      }
      default:
        if (grows) scores.set(member, score);
        else scores.delete(member);
        return grows
          ? { request: ['ZADD', 'k', score, member], reply: known === undefined ? 1 : 0 }
          : { request: ['ZREM', 'k', member], reply: known === undefined ? 0 : 1 };
    }
  }

  all(): Step {
    return { request: ['ZRANGE', 'k', 0, -1], reply: this.order() };
  }
}

class StreamModel implements Model {
  readonly isUnordered = false;
  private entries: [string, string[]][] = [];
  private last = 0;

  step(random: Random, grows: boolean): Step {
    const { entries } = this;
    const at = random.int(entries.length + 1);
    const id = entries[at]?.[0] ?? '1-9';
    switch (random.int(5)) {
      case 0:
        return { request: ['XLEN', 'k'], reply: entries.length };
      case 1:
        return {
          request: ['XRANGE', 'k', id, '+', 'COUNT', 3],
          reply: entries.slice(at === entries.length && id === '1-9' ? 0 : at).slice(0, 3),
        };
      case 2: {
        if (grows) break;
        const kept = Math.max(0, entries.length - 2);
        const removed = entries.length - kept;
        this.entries = entries.slice(removed);
        return { request: ['XTRIM', 'k', 'MAXLEN', kept], reply: removed };
      }
      default:
    }
    if (!grows) {
      entries.splice(at, 1);
      return { request: ['XDEL', 'k', id], reply: id === '1-9' ? 0 : 1 };
    }
    this.last += 1 + random.int(3);
    const fields = [oneOf(random, ['f', 'g']), oneOf(random, VALUES)];
    const added = `${10 + this.last}-${random.int(5)}`;
    entries.push([added, fields]);
    return { request: ['XADD', 'k', added, ...fields], reply: added };
  }

  all(): Step {
    return { request: ['XRANGE', 'k', '-', '+'], reply: this.entries };
  }
}

/** The pending entries of a group with many consumers. */
class GroupModel implements Model {
  readonly isUnordered = false;
  /** The consumer of each pending entry, by the first half of its ID. */
  private readonly owners = new Map<number, string>();
  private added = 0;
  private delivered = 0;
  private exists = false;

  step(random: Random, grows: boolean): Step {
    const { owners } = this;
    const consumer = `consumer ${random.int(40)}`;
    const id = random.int(4) === 0 ? random.int(this.added + 1) : this.anyPending(random);
    if (!this.exists) {
      this.exists = true;
      return { request: ['XGROUP', 'CREATE', 'k', 'g', 0, 'MKSTREAM'], reply: 'OK' };
    }
    if (grows) return random.int(4) === 0 ? this.read(consumer) : this.add();
    if (random.int(100) === 0) return this.removeConsumer(consumer);
    if (random.int(3) === 0) {
      const isPending = owners.has(id);
      if (isPending) owners.set(id, consumer);
      const request = ['XCLAIM', 'k', 'g', consumer, 0, `${id}-1`, 'JUSTID'];
      return { request, reply: isPending ? [`${id}-1`] : [] };
    }
    return { request: ['XACK', 'k', 'g', `${id}-1`], reply: owners.delete(id) ? 1 : 0 };
  }

  private anyPending(random: Random): number {
    const ids = [...this.owners.keys()];
    return ids[random.int(ids.length + 1)] ?? 0;
  }

  private add(): Step {
    this.added++;
    return { request: ['XADD', 'k', `${this.added}-1`, 'f', 'v'], reply: `${this.added}-1` };
  }

  private read(consumer: string): Step {
    const entries: unknown[] = [];
    for (; this.delivered < this.added && entries.length < 7; this.delivered++) {
      this.owners.set(this.delivered + 1, consumer);
      entries.push([`${this.delivered + 1}-1`, ['f', 'v']]);
    }
    const request = ['XREADGROUP', 'GROUP', 'g', consumer, 'COUNT', 7, 'STREAMS', 'k', '>'];
    return { request, reply: entries.length === 0 ? null : [['k', entries]] };
  }

  private removeConsumer(consumer: string): Step {
    const own = [...this.owners].filter(([, owner]) => owner === consumer);
    for (const [id] of own) this.owners.delete(id);
    return { request: ['XGROUP', 'DELCONSUMER', 'k', 'g', consumer], reply: own.length };
  }

  all(): Step {
    const rows = [...this.owners].sort(([one], [other]) => one - other);
    return {
      request: ['XPENDING', 'k', 'g', '-', '+', 100_000],
      reply: rows.map(([id, owner]) => [`${id}-1`, owner, 0, 1]),
    };
  }
}

/** Many groups that come and go, with their consumers. */
class GroupsModel implements Model {
  readonly isUnordered = false;
  /** The consumers of each group. */
  private readonly groups = new Map<string, Set<string>>();

  step(random: Random, grows: boolean): Step {
    const { groups } = this;
    const name = `group ${random.int(900)}`;
    const consumer = `consumer ${random.int(5)}`;
    const consumers = groups.get(name);
    if (!grows && groups.size > 0) {
      if (random.int(3) > 0 || consumers === undefined) {
        return { request: ['XGROUP', 'DESTROY', 'k', name], reply: groups.delete(name) ? 1 : 0 };
      }
      consumers.delete(consumer);
      return { request: ['XGROUP', 'DELCONSUMER', 'k', name, consumer], reply: 0 };
    }
    if (consumers === undefined) {
      groups.set(name, new Set());
      return { request: ['XGROUP', 'CREATE', 'k', name, 0, 'MKSTREAM'], reply: 'OK' };
    }
    const reply = consumers.has(consumer) ? 0 : 1;
    consumers.add(consumer);
    return { request: ['XGROUP', 'CREATECONSUMER', 'k', name, consumer], reply };
  }

  all(): Step {
    const rows = [...this.groups].sort(([one], [other]) => (one < other ? -1 : 1));
    const progress = ['pending', 0, 'last-delivered-id', '0-0', 'entries-read', null, 'lag', 0];
    return {
      request: ['XINFO', 'GROUPS', 'k'],
      reply: rows.map(([name, { size }]) => ['name', name, 'consumers', size, ...progress]),
    };
  }
}

t.test('a list agrees with an array', (t) =>
  compare(t, new ListModel(), { 'list-max-listpack-size': '5', 'list-compress-depth': '1' }, [
    'listpack',
    'quicklist',
  ]),
);

t.test('a hash agrees with a map', (t) =>
  compare(t, new HashModel(), { 'hash-max-listpack-entries': '12' }, ['hashtable', 'listpack']),
);

t.test('a set agrees with a set', (t) =>
  compare(t, new SetModel(), { 'set-max-intset-entries': '6', 'set-max-listpack-entries': '10' }, [
    'hashtable',
    'intset',
    'listpack',
  ]),
);

t.test('a sorted set agrees with a sorted array', (t) =>
  compare(t, new SortedSetModel(), { 'zset-max-listpack-entries': '20' }, ['btree', 'listpack']),
);

t.test('a stream agrees with an array', (t) =>
  compare(t, new StreamModel(), { 'stream-node-max-entries': '5' }, ['stream']),
);

t.test('the pending entries of a group agree with a map', (t) =>
  compare(t, new GroupModel(), { 'stream-node-max-entries': '5' }, ['stream']),
);

t.test('the groups of a stream agree with a map', (t) =>
  compare(t, new GroupsModel(), {}, ['stream']),
);
