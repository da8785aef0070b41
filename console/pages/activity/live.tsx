/** Commands as they run, by MONITOR. That closes the fast path for all clients, so it runs only on request, and briefly. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { ReplyError } from '../../../protocol/reply-decoder.js';
import { Card, Empty, Problem, Table } from '../../components/basics.js';
import { useRedraw } from '../../components/hooks.js';
import { Channel } from '../../connection/channel.js';
import type { ServerNode } from '../../connection/session.js';
import { rowsShowing } from '../../data/filter.js';
import { counted, timeOfDay } from '../../data/format.js';
import { briefCommandText, wordsOf } from '../../data/text.js';

const MAX_MS = 10_000;
const MAX_LINES = 5000;
const MAX_LINE_LENGTH = 1000;
const MAX_SHOWN = 200;
/** The console's own polling. */
const POLLING = /\] "(INFO" "ALL|LATENCY" "HISTOGRAM)"$/;

class Capture {
  lines: string[][] | null = null;
  error: Error | undefined;
  channel: Channel | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly changed: () => void;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  start(node: ServerNode): void {
    const lines: string[][] = [];
    const received = (value: unknown) => {
      if (value instanceof ReplyError) return this.stop(value);
      const line = `${value}`.slice(0, MAX_LINE_LENGTH);
      if (line !== 'OK' && !POLLING.test(line) && lines.push(cellsOf(line)) >= MAX_LINES)
        this.stop();
      this.changed();
    };
    const closed = (error: Error) => this.stop(error);
    const channel = new Channel(node, 'console-live', { received, closed });
    channel.opened.then(() => channel.send([['MONITOR']]), closed);
    Object.assign(this, { channel, lines, error: undefined });
    this.timer = setTimeout(() => this.stop(), MAX_MS);
    this.changed();
  }

  stop(error?: Error): void {
    clearTimeout(this.timer);
    this.channel?.close();
    Object.assign(this, { channel: null, error });
    this.changed();
  }
}

export function Live({ node }: { node: ServerNode }) {
  const redraw = useRedraw(100);
  const capture = useMemo(() => new Capture(redraw), [node]);
  useEffect(() => () => capture.stop(), [capture]);
  const [filter, setFilter] = useState('');
  const { channel, error, lines } = capture;
  const matching = rowsShowing(lines ?? [], filter);
  const button = (
    <button
      type="button"
      class={lines ? '' : 'primary'}
      onClick={() => (channel ? capture.stop() : capture.start(node))}
    >
      {channel ? 'Stop' : 'Capture'}
    </button>
  );
  const tools = lines && (
    <>
      <input
        type="search"
        aria-label="Filter commands"
        placeholder="Filter"
        onInput={({ currentTarget }) => setFilter(currentTarget.value)}
      />
      {button}
    </>
  );
  const shown = matching.length > MAX_SHOWN ? `, of which the newest ${MAX_SHOWN} are shown` : '';
  return (
    <Card title="Live" note={lines && counted(matching.length, 'command') + shown} tools={tools}>
      <Problem error={error} />
      {lines === null && (
        <Empty title="Watch commands as they run">
          This runs MONITOR for 10 seconds or 5,000 commands. Meanwhile every command takes about
          twice as long.
          {button}
        </Empty>
      )}
      {lines && matching.length === 0 && (
        <Empty title={channel ? 'Waiting for commands' : 'No commands'} />
      )}
      {matching.length > 0 && (
        <Table label="Captured commands" columns={['Time', '~Client', '~Database', 'Command']}>
          {matching
            .slice(-MAX_SHOWN)
            .reverse()
            .map((cells) => (
              <tr>
                {CLASSES.map((name, i) => (
                  <td class={name}>{cells[i]}</td>
                ))}
              </tr>
            ))}
        </Table>
      )}
    </Card>
  );
}

const CLASSES = ['muted', 'muted minor', 'muted minor', 'code wide'];

function cellsOf(line: string): string[] {
  const [, seconds, ms, db, client = '', request = ''] =
    /^(\d+)\.(\d{3})\d* \[(\d+) (.*?)\] (".*)/.exec(line) ?? [];
  const words = wordsOf(request);
  const command = words === null ? `${request}…` : briefCommandText(words);
  return [`${timeOfDay(Number(seconds) * 1000)}.${ms}`, client, `db${db}`, command];
}
