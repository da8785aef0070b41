/** The keys of a server, or of all primaries of a cluster. */

import { infoFields, infoRecords } from '../../protocol/info-fields.js';
import { keySlot } from '../../protocol/slots.js';
import { applyChange, type Change } from '../data/changes.js';
import { ownerOf } from '../data/cluster-nodes.js';
import { counted } from '../data/format.js';
import {
  type CommandWords,
  hasCode,
  isRedirect,
  listOf,
  type Reply,
  stringsOf,
  withoutErrors,
} from '../data/replies.js';
import { arrayOfBytes } from '../data/text.js';
import { type Reading, readFacts, readValue } from '../data/values.js';
import type { Write } from '../data/write.js';
import { Outage } from './channel.js';
import type { Databases, KeyQuery, LiveSource, ScanStep } from './key-source.js';
import { ofNode, SCAN_COUNT, type ServerNode, type Session } from './session.js';

/** For a user who may not run INFO: the default of `databases`. */
const USUAL_DATABASES = 16;
const MAX_REDIRECTS = 3;
const ASKING: CommandWords = ['ASKING'];

export class LiveKeys implements LiveSource {
  readonly live = this;
  private readonly session: Session;

  constructor(session: Session) {
    this.session = session;
  }

  /** The console of each primary; undefined for one that has none, or has failed. */
  private get shards(): { address: string; node: ServerNode | undefined }[] {
    const { session } = this;
    const { home, members } = session;
    if (members.length === 0) return [{ address: session.addressOf(home), node: home }];
    return members.flatMap(({ address, flags, id, primaryId, slots }) => {
      const node = flags.includes('fail') ? undefined : session.nodeOf(id);
      // A primary without slots has keys while it imports its first one.
      return slots.length > 0 || (primaryId === null && node) ? [{ address, node }] : [];
    });
  }

  private nodeFor(key: string): ServerNode | undefined {
    const { home, members } = this.session;
    if (members.length === 0) return home;
    return this.session.nodeOf(ownerOf(members, keySlot(arrayOfBytes(key)))?.id);
  }

  async databases(): Promise<Databases> {
    const { session } = this;
    await session.updateMembers();
    const { shards } = this;
    let failure: Error | undefined;
    const infos = await Promise.all(
      shards.map(({ node }) =>
        node?.main.batch([['INFO', 'keyspace']]).catch((error) => {
          if (session.members.length === 0) throw error;
          failure = ofNode(node, error);
        }),
      ),
    );
    const sizes = new Map([[0, 0]]);
    for (const [info] of infos.filter((replies) => replies !== undefined)) {
      if (typeof info !== 'string') {
        for (let db = 0; db < USUAL_DATABASES; db++) sizes.set(db, Number.NaN);
      }
      for (const [db, { keys }] of infoRecords(infoFields(`${info}`), /^db(\d+)$/)) {
        sizes.set(Number(db), (sizes.get(Number(db)) ?? 0) + Number(keys));
      }
    }
    const nodes = shards.flatMap(({ node }, i) => (node && infos[i] ? [node] : []));
    const missing = shards.filter((_, i) => !infos[i]).map(({ address }) => address);
    const some = missing.length > 0 ? `${nodes.length} of ` : '';
    const place =
      session.members.length === 0
        ? session.addressOf(session.home)
        : `${some}the cluster's ${counted(shards.length, 'primary')}`;
    return { sizes, place, gap: this.gapOf(missing, failure), scan: (query) => scan(nodes, query) };
  }

  /** @param missing - The addresses of the primaries that could not be reached. */
  private gapOf(missing: readonly string[], failure: Error | undefined): string {
    const { home, members, membersError } = this.session;
    if (membersError && members.length === 0) {
      return `Only the keys of ${this.session.addressOf(home)} are shown. The other nodes of the cluster are not known: ${membersError.message}`;
    }
    if (missing.length === 0) {
      return membersError ? `The keys of new nodes may be missing: ${membersError.message}` : '';
    }
    const reason = failure?.message ?? this.whyUnknown;
    return `The keys of ${counted(missing.length, 'primary')} are not shown: ${missing.join(', ')}. ${reason}`;
  }

  /** Why the page has no console for a primary. */
  private get whyUnknown(): string {
    const { consolesError, members } = this.session;
    const failed = members.find(
      ({ flags, slots }) => slots.length > 0 && /fail\b/.test(`${flags}`),
    );
    if (failed !== undefined) return `The node ${failed.address} has failed.`;
    return (
      consolesError?.message ?? 'A node must be up, and its console must be listed in http-origins.'
    );
  }

  async types(db: number, keys: readonly string[]): Promise<(string | null)[]> {
    const types = new Map<string, string>();
    for await (const [key, reply] of this.askEach(db, keys, (key) => ['TYPE', key])) {
      if (!hasCode(reply, 'NOPERM')) types.set(key, `${withoutErrors([reply])[0]}`);
    }
    return keys.map((key) => types.get(key) ?? null);
  }

  async *askEach(
    db: number,
    keys: readonly string[],
    ask: (key: string) => CommandWords,
    write?: Write,
  ): AsyncIterable<readonly [string, Reply]> {
    function* send(some: readonly string[], isRedirected = false): Reading<Reply[]> {
      const replies = write ? yield* write.send(some.map(ask)) : yield some.map(ask);
      if (isRedirected) withoutErrors(replies.filter(isRedirect));
      return replies;
    }
    const nodes = keys.map((key) => this.nodeFor(key));
    const redirected: string[] = [];
    for (const node of new Set(nodes)) {
      const own = keys.filter((_, i) => nodes[i] === node);
      const replies = await this.route(db, `${own[0]}`, () => send(own), write ?? 'main');
      for (const [i, key] of own.entries()) {
        if (isRedirect(replies[i])) redirected.push(key);
        else yield [key, replies[i] ?? null];
      }
    }
    for (const key of redirected) {
      const [reply = null] = await this.route(db, key, () => send([key], true), write ?? 'values');
      yield [key, reply];
    }
  }

  async pace(key: string): Promise<unknown> {
    return this.nodeFor(key)?.pace();
  }

  facts(db: number, key: string) {
    return this.run(db, key, () => readFacts(key));
  }

  value(db: number, key: string, type: string) {
    return this.run(db, key, () => readValue(key, type, ''));
  }

  allowed<Name extends string>(
    db: number,
    key: string,
    changes: Partial<Record<Name, Change | undefined>>,
  ): Promise<ReadonlySet<Name>> {
    return this.route(db, key, ({ rights }) => rights.allowed(changes), 'slow');
  }

  run<T>(db: number, key: string, begin: () => Reading<T>, isSlow = false): Promise<T> {
    return this.route(db, key, begin, isSlow ? 'slow' : 'values');
  }

  apply(db: number, change: Change, write: Write): Promise<void> {
    return this.route(db, change.key, () => applyChange(change, write), write);
  }

  /** Follows redirects and failovers. It never repeats a write that may have run. @param via - A connection, or a write. */
  private async route<T>(
    db: number,
    key: string,
    begin: (node: ServerNode) => Reading<T>,
    via: 'main' | 'values' | 'slow' | Write,
  ): Promise<T> {
    const { session } = this;
    const isWrite = typeof via !== 'string';
    let [node, isAsking] = [this.nodeFor(key), false];
    for (let left = MAX_REDIRECTS; ; left--) {
      try {
        if (node === undefined) throw new Outage(`${NO_CONSOLE} ${this.whyUnknown}`);
        const reading = isAsking ? asking(begin(node)) : begin(node);
        return await node[isWrite ? 'writes' : via].run(reading, db, isWrite);
      } catch (error) {
        const mayHaveMoved = isRedirect(error) || error instanceof Outage;
        if (!mayHaveMoved || left === 0 || (isWrite && via.state === 'sent')) throw error;
        isAsking = hasCode(error, 'ASK');
        if (!isAsking) await session.updateMembers();
        const old = node;
        node = isRedirect(error)
          ? await session.nodeAt(error.message.split(' ')[2])
          : this.nodeFor(key);
        if (node === undefined || (node === old && !isRedirect(error))) {
          throw isRedirect(error)
            ? new Error(`${NO_CONSOLE} ${this.whyUnknown} ${error.message}`)
            : error;
        }
      }
    }
  }
}

const NO_CONSOLE = 'The page cannot reach the node of this key.';

async function* scan(
  nodes: readonly ServerNode[],
  { db, match, type }: KeyQuery,
): AsyncIterable<ScanStep> {
  const options = ['MATCH', match, ...(type === '' ? [] : ['TYPE', type])];
  for (const node of nodes) {
    let [cursor, count] = ['0', SCAN_COUNT];
    do {
      const [page] = withoutErrors(
        await node.main.batch([['SCAN', cursor, 'COUNT', count, ...options]], db),
      );
      const [next, keys] = listOf(page);
      yield { keys: stringsOf(keys), visited: count };
      cursor = `${next}`;
      count = await node.pace();
    } while (cursor !== '0');
  }
}

/** Puts ASKING before each request. Before MULTI, it holds for the whole transaction. */
function* asking<T>(reading: Reading<T>): Reading<T> {
  let isQueuing = false;
  let step = reading.next();
  while (!step.done) {
    const requests = step.value.flatMap((request) => {
      const asked = isQueuing ? [request] : [ASKING, request];
      if (request[0] === 'EXEC' || request[0] === 'DISCARD') isQueuing = false;
      return asked;
    });
    const replies = yield requests;
    // Readers send MULTI last, to see whether it is allowed.
    isQueuing ||= requests.at(-1)?.[0] === 'MULTI' && replies.at(-1) === 'OK';
    step = reading.next(replies.filter((_, i) => requests[i] !== ASKING));
  }
  return step.value;
}
