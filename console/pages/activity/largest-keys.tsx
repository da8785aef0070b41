/** The keys that take the most memory: a scan, with MEMORY USAGE of each key. */
import { useEffect, useMemo } from 'preact/hooks';
import {
  Bar,
  Card,
  Empty,
  Gap,
  KeyLink,
  Problem,
  Table,
  TypeTag,
} from '../../components/basics.js';
import { useRedraw } from '../../components/hooks.js';
import type { LiveKeys } from '../../connection/live-keys.js';
import { counted, size } from '../../data/format.js';
import { errorIn } from '../../data/replies.js';
import { memoryUsage } from '../../data/values.js';

const KEPT = 30;

interface Found {
  readonly db: number;
  readonly name: string;
  readonly bytes: number;
  readonly type: string | null | undefined;
}

class Search {
  largest: readonly Found[] = [];
  measured = 0;
  /** Keys for which MEMORY USAGE was rejected, and the last reason. */
  rejected = 0;
  rejection: Error | undefined;
  gap = '';
  error: Error | undefined;
  state: 'new' | 'running' | 'stopped' | 'done' = 'new';
  private readonly source: LiveKeys;
  private readonly changed: () => void;
  /** Counts starts and stops: a search goes on while this is its number. */
  private number = 0;

  constructor(source: LiveKeys, changed: () => void) {
    this.source = source;
    this.changed = changed;
  }

  async start(): Promise<void> {
    const number = ++this.number;
    Object.assign(this, {
      state: 'running',
      largest: [],
      measured: 0,
      rejected: 0,
      rejection: undefined,
      error: undefined,
    });
    try {
      const { gap, scan, sizes } = await this.source.databases();
      this.gap = gap;
      for (const db of sizes.keys()) {
        for await (const { keys } of scan({ db, match: '*', type: '' })) {
          if (this.number !== number) return;
          await this.measure(db, keys);
          this.changed();
        }
      }
      if (this.number === number) this.state = 'done';
    } catch (error) {
      Object.assign(this, { state: 'stopped', error });
    }
    this.changed();
  }

  private async measure(db: number, keys: readonly string[]): Promise<void> {
    const sizes: Omit<Found, 'type'>[] = [];
    for await (const [name, reply] of this.source.askEach(db, keys, memoryUsage)) {
      const error = errorIn(reply);
      // ACL may forbid single keys, or the command as such.
      if (error?.message.includes('to run the')) throw error;
      if (error) Object.assign(this, { rejected: this.rejected + 1, rejection: error });
      else sizes.push({ db, name, bytes: Number(reply) });
    }
    const least = this.largest[KEPT - 1]?.bytes ?? 0;
    const found = sizes
      .filter(({ bytes }) => bytes > least)
      .sort(bySize)
      .slice(0, KEPT);
    const types = await this.source.types(
      db,
      found.map(({ name }) => name),
    );
    const typed = found.map((key, i) => ({ ...key, type: types[i] }));
    this.largest = [...this.largest, ...typed].sort(bySize).slice(0, KEPT);
    this.measured += sizes.length;
  }

  stop(): void {
    this.number++;
    this.state = 'stopped';
    this.changed();
  }
}

const bySize = (a: { bytes: number }, b: { bytes: number }) => b.bytes - a.bytes;

export function LargestKeys({ source }: { source: LiveKeys }) {
  const redraw = useRedraw(200);
  const search = useMemo(() => new Search(source, redraw), [source]);
  useEffect(() => () => search.stop(), [search]);
  const { error, gap, largest, measured, rejected, rejection, state } = search;
  const isRunning = state === 'running';
  const button = (
    <button
      type="button"
      class={state === 'new' ? 'primary' : ''}
      onClick={() => (isRunning ? search.stop() : search.start())}
    >
      {isRunning ? 'Stop' : 'Measure'}
    </button>
  );
  const part = gap || rejected > 0 ? 'Of' : 'Of all';
  const note = `${state === 'done' ? part : 'Of the first'} ${counted(measured, 'key')}`;
  return (
    <Card title="Largest keys" note={state !== 'new' && note} tools={state !== 'new' && button}>
      <Problem error={error} />
      <Problem error={rejection} missing={`The sizes of ${counted(rejected, 'key')}`} />
      <Gap text={gap} />
      {state === 'new' && (
        <Empty title="Find the keys that use the most memory">
          This runs MEMORY USAGE for every key, with pauses while the server is busy.
          {button}
        </Empty>
      )}
      {state === 'done' && largest.length === 0 && <Empty title="No key was found" />}
      {largest.length > 0 && (
        <Table
          label="The largest keys"
          columns={['Key', 'Type', '~Database', '~.Share', '>Memory']}
        >
          {largest.map(({ bytes, db, name, type }) => (
            <tr key={`${db} ${name}`}>
              <td class="wide">
                <KeyLink db={db} name={name} />
              </td>
              <td>{type && <TypeTag type={type} />}</td>
              <td class="muted minor">db{db}</td>
              <td class="share minor">
                <Bar share={bytes / (largest[0]?.bytes ?? 0)} />
              </td>
              <td class="number">{size(bytes)}</td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}
