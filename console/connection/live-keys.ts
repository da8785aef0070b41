/** The keys of a server, or of all primaries of a cluster. */
import { keySlot } from '../../datatypes/store/slots/slots.js';
import { infoFields, infoRecords } from '../../protocol/info-fields.js';
import { ReplyError } from '../../protocol/reply-decoder.js';
import { ownerOf } from '../data/cluster-nodes.js';
import { counted } from '../data/format.js';
import {
  type CommandWords,
  isRedirect,
  listOf,
  type Reply,
  stringsOf,
  withoutErrors,
} from '../data/replies.js';
import { RightsReader } from '../data/rights.js';
import { arrayOfBytes } from '../data/text.js';
import { type Reading, readFacts, readValue } from '../data/values.js';
import type { Databases, KeyQuery, LiveSource, ScanStep } from './key-source.js';
import { SCAN_COUNT, type ServerNode, type Session } from './session.js';

/** For a user who may not run INFO: the default of `databases`. */
const USUAL_DATABASES = 16;
const MAX_REDIRECTS = 3;
const ASKING: CommandWords = ['ASKING'];

export class LiveKeys implements LiveSource {
  readonly live = this;
  private readonly rights = new RightsReader();
  private readonly session: Session;
  /** The addresses of the primaries that `databases` could not reach. */
  private missing: readonly string[] = [];

  constructor(session: Session) {
    this.session = session;
  }

  get place(): string {
    const { session } = this;
    if (session.members.length === 0) return session.addressOf(session.home);
    return `the cluster's ${counted(this.shards.length, 'primary')}`;
  }

  /** The console of each primary; undefined for one that has none. */
  private get shards(): { address: string; node: ServerNode | undefined }[] {
    const { home, members } = this.session;
    if (members.length === 0) return [{ address: '', node: home }];
    // A primary without slots has keys while it imports its first one.
    const primaries = members.filter(
      ({ flags, id, primaryId, slots }) =>
        slots.length > 0 ||
        (primaryId === null && !flags.includes('fail') && this.session.nodeOf(id) !== undefined),
    );
    return primaries.map(({ address, id }) => ({ address, node: this.session.nodeOf(id) }));
  }

  private nodeFor(key: string): ServerNode | undefined {
    const { home, members } = this.session;
    if (members.length === 0) return home;
    return this.session.nodeOf(ownerOf(members, keySlot(arrayOfBytes(key)))?.id);
  }

  async databases(): Promise<Databases> {
    if (this.session.members.length > 0) await this.session.readMembers();
    const sizes = new Map([[0, 0]]);
    const missing: string[] = [];
    for (const { address, node } of this.shards) {
      const [info] = (await node?.main.batch([['INFO', 'keyspace']]).catch(() => [])) ?? [];
      if (info === undefined && address !== '') missing.push(address);
      else if (typeof info !== 'string') {
        for (let db = 0; db < USUAL_DATABASES; db++) sizes.set(db, Number.NaN);
      }
      for (const [db, { keys }] of infoRecords(infoFields(`${info}`), /^db(\d+)$/)) {
        sizes.set(Number(db), (sizes.get(Number(db)) ?? 0) + Number(keys));
      }
    }
    this.missing = missing;
    const gap = `The keys of ${counted(missing.length, 'primary')} are not shown: ${missing.join(', ')}. A node must be up, and its console must be listed in http-origins.`;
    return { sizes, gap: missing.length > 0 ? gap : '' };
  }

  async *scan({ db, match, type }: KeyQuery): AsyncIterable<ScanStep> {
    const options = ['MATCH', match, ...(type === '' ? [] : ['TYPE', type])];
    for (const { address, node } of this.shards) {
      if (node === undefined || this.missing.includes(address)) continue;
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

  async types(db: number, keys: readonly string[]): Promise<(string | null)[]> {
    const replies = await this.askEach(db, keys, (key) => ['TYPE', key]);
    return replies.map((reply) => (typeof reply === 'string' ? reply : null));
  }

  async askEach(db: number, keys: readonly string[], ask: (key: string) => CommandWords) {
    const nodes = keys.map((key) => this.nodeFor(key));
    const replies = new Map<string, Reply | undefined>();
    for (const node of new Set(nodes)) {
      const own = keys.filter((_, i) => nodes[i] === node);
      const got = await node?.main.batch(own.map(ask), db);
      for (const [i, key] of own.entries()) replies.set(key, got?.[i]);
    }
    for (const [key, reply] of replies) {
      if (!isRedirect(reply)) continue;
      const error = (thrown: unknown) =>
        thrown instanceof ReplyError ? thrown : Promise.reject(thrown);
      replies.set(key, await this.run(db, key, () => readOne(ask(key))).catch(error));
    }
    return keys.map((key) => replies.get(key));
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

  rightsOfKey(db: number, key: string, type: string) {
    return this.run(db, key, () => this.rights.ofKey(key, type), true);
  }

  rightsOfDatabase(db: number, sample: string) {
    return this.run(db, sample, () => this.rights.ofDatabase(sample), true);
  }

  async run<T>(db: number, key: string, begin: () => Reading<T>, isSlow = false): Promise<T> {
    let [node, isAsking] = [this.nodeFor(key), false];
    for (let left = MAX_REDIRECTS; ; left--) {
      if (node === undefined)
        throw new Error('The node of this key has no console that this page knows.');
      try {
        return await (isSlow ? node.slow : node.values).run(
          isAsking ? asking(begin()) : begin(),
          db,
        );
      } catch (error) {
        if (!isRedirect(error) || left === 0) throw error;
        isAsking = error.code === 'ASK';
        if (!isAsking) await this.session.readMembers();
        node = await this.session.nodeAt(error.message.split(' ')[2]);
      }
    }
  }
}

function* readOne(request: CommandWords): Reading<Reply | undefined> {
  return withoutErrors(yield [request])[0];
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
