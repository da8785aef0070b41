/** Scans keys into a tree, to the end, and tells how far it is. */
import { useEffect, useMemo } from 'preact/hooks';
import { useRedraw } from '../../components/hooks.js';
import type { Databases, KeyQuery, KeySource } from '../../connection/key-source.js';
import type { ScanFilter } from '../../data/filter.js';
import { Folder } from '../../data/key-tree.js';
import { literalGlob } from '../../data/text.js';

export class Scan {
  readonly root = new Folder('');
  state: 'running' | 'done' | 'stopped' = 'running';
  visited = 0;
  databases: Databases | null = null;
  error: Error | undefined;
  /** The key whose whole name is the filter's text. The tree may have no room for it. */
  exact: string | undefined;
  readonly filter: ScanFilter;
  readonly query: KeyQuery;
  readonly changed: () => void;
  private readonly source: KeySource;
  /** The folders whose scan has not ended, each with the keys that it has looked at. */
  private readonly unfinished = new Map([[this.root, 0]]);
  /** Counts starts and stops: a scan goes on while this is its number. */
  private number = 0;

  constructor(
    source: KeySource,
    db: number,
    filter: ScanFilter,
    type: string,
    changed: () => void,
  ) {
    this.filter = filter;
    this.source = source;
    this.query = { db, match: filter.match, type };
    this.changed = changed;
  }

  /** Fills a folder, which must be empty. */
  async fill(folder: Folder): Promise<void> {
    const { filter, query, source, unfinished } = this;
    const number = ++this.number;
    const match = query.match === '*' ? `${literalGlob(folder.prefix)}*` : query.match;
    Object.assign(this, { state: 'running', visited: 0, error: undefined });
    for (const inner of unfinished.keys())
      if (inner.prefix.startsWith(folder.prefix)) unfinished.delete(inner);
    unfinished.set(folder, 0);
    try {
      const databases = await source.databases();
      if (this.number === number) this.databases = databases;
      for await (const { keys, visited } of databases.scan({ ...query, match })) {
        if (this.number !== number) return;
        for (const key of keys) {
          if (!key.startsWith(folder.prefix) || !filter.test(key)) continue;
          folder.add(key);
          if (filter.isExactly(key)) this.exact = key;
        }
        this.visited += visited;
        unfinished.set(folder, this.visited);
        this.changed();
      }
      if (this.number !== number) return;
      unfinished.delete(folder);
      this.settle();
    } catch (error) {
      if (this.number !== number) return;
      this.error = error as Error;
      this.settle();
    }
    this.changed();
  }

  /** The scan of one folder does not complete that of another. */
  private settle(): void {
    const [visited] = this.unfinished.values();
    this.state = visited === undefined ? 'done' : 'stopped';
    this.visited = visited ?? this.visited;
  }

  showMore(folder: Folder): void {
    if (this.state === 'running') return;
    folder.enlarge();
    void this.fill(folder);
  }

  stop(): void {
    this.number++;
    if (this.state === 'running') this.settle();
    this.changed();
  }
}

/** @param round - A change of it starts the scan again. */
export function useScan(
  source: KeySource,
  db: number,
  filter: ScanFilter,
  type: string,
  round: number,
): Scan {
  const redraw = useRedraw(100);
  const inputs = [source, db, filter, type, round];
  const scan = useMemo(() => new Scan(source, db, filter, type, redraw), inputs);
  useEffect(() => {
    void scan.fill(scan.root);
    return () => scan.stop();
  }, [scan]);
  return scan;
}
