/** The keys of a server, or of all primaries of a cluster. */
import { keySlot } from '../../datatypes/store/slots/slots.js';
import { infoFields, infoRecords } from '../../protocol/info-fields.js';
import { ownerOf } from '../data/cluster-nodes.js';
import { applyChange, type Change } from '../data/edits.js';
import { counted } from '../data/format.js';
import { listOf, type Reply, type Request, stringsOf, withoutErrors } from '../data/replies.js';
import { arrayOfBytes } from '../data/text.js';
import { type Reading, readFacts, readValue } from '../data/values.js';
import { hasCode } from './connection.js';
import type { Databases, KeyQuery, KeySource, ScanStep } from './key-source.js';
import { type Node, SCAN_COUNT, type Session } from './session.js';

/** For a user who may not run INFO: the default of `databases`. */
const USUAL_DATABASES = 16;

export class LiveKeys implements KeySource {
  private readonly session: Session;
  /** The addresses of the primaries that `databases` could not reach. */
  private missing: readonly string[] = [];

  constructor(session: Session) {
    this.session = session;
  }

  /** The console of each primary; undefined for one that has none. */
  private get shards(): { address: string; node: Node | undefined }[] {
    const { home, members } = this.session;
    if (members.length === 0) return [{ address: '', node: home }];
    const primaries = members.filter(({ slots }) => slots.length > 0);
    return primaries.map(({ address, id }) => ({ address, node: this.session.nodeOf(id) }));
  }

  private nodeFor(key: string): Node | undefined {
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
    const gap = `The keys of ${counted(missing.length, 'primary')} are not shown: ${missing.join(', ')}. A node must be up, and its console in http-origins.`;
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

  /** Sends a request about each key to its node. The replies are in the order of the keys. */
  async askEach(db: number, keys: readonly string[], ask: (key: string) => Request) {
    const nodes = keys.map((key) => this.nodeFor(key));
    const replies = new Map<string, Reply | undefined>();
    for (const node of new Set(nodes)) {
      const own = keys.filter((_, i) => nodes[i] === node);
      const got = await node?.main.batch(own.map(ask), db);
      for (const [i, key] of own.entries()) replies.set(key, got?.[i]);
    }
    return keys.map((key) => replies.get(key));
  }

  facts(db: number, key: string) {
    return this.run(db, key, () => readFacts(key));
  }

  value(db: number, key: string, type: string, cursor: string) {
    return this.run(db, key, () => readValue(key, type, cursor));
  }

  apply(db: number, change: Change): Promise<void> {
    return this.run(db, change.key, () => applyChange(change));
  }

  private async run<T>(db: number, key: string, begin: () => Reading<T>): Promise<T> {
    const attempt = () =>
      this.nodeFor(key)?.values.run(begin(), db) ??
      Promise.reject(new Error('The node of this key has no console that this page knows.'));
    try {
      return await attempt();
    } catch (error) {
      if (!hasCode(error, 'MOVED')) throw error;
      await this.session.readMembers();
      return attempt();
    }
  }
}
