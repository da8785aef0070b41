/** Shows how writes end: where they were started, or in a tray if the user has left that place meanwhile. */
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { AlreadyDone, PartlyDone, Write } from '../data/write.js';
import { Problem, type Tone } from './basics.js';
import { useRedraw } from './hooks.js';
import { IconButton } from './icons.js';

export interface Outcome {
  readonly tone: Tone;
  readonly text: string;
}

/** Work that cannot be cancelled any more. */
interface Unfinished {
  readonly title: string;
  readonly ended: Promise<unknown>;
  outcome(): Outcome;
}

export class Tray {
  readonly entries = new Set<Unfinished>();
  /** Counts the entries that have ended, each of which may have changed data. */
  endings = 0;
  readonly changed: () => void;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  async add(entry: Unfinished): Promise<void> {
    this.entries.add(entry);
    this.changed();
    await entry.ended;
    // Also if it was dismissed while it was waiting.
    this.entries.add(entry);
    this.endings++;
    this.changed();
  }
}

export const TrayContext = createContext<Tray | null>(null);

export function TrayView({ tray }: { tray: Tray }) {
  return (
    <aside class="tray" aria-label="Writes" aria-live="polite">
      {[...tray.entries].map((entry) => (
        <p class={`notice ${entry.outcome().tone}`}>
          <span>
            <strong>{entry.title}</strong> {entry.outcome().text}
          </span>
          <IconButton
            icon="close"
            label="Dismiss"
            onClick={() => tray.entries.delete(entry) && tray.changed()}
          />
        </p>
      ))}
    </aside>
  );
}

/** @param leave - Runs when the component is removed. It stops what it can, and returns the rest. */
export function useHandOver(leave: () => Unfinished | undefined): void {
  const tray = useContext(TrayContext);
  const latest = useRef(leave);
  latest.current = leave;
  useLayoutEffect(
    () => () => {
      const entry = latest.current();
      if (entry !== undefined) void tray?.add(entry);
    },
    [],
  );
}

function outcomeOf({ error, state }: Write): Outcome {
  const doubt = error instanceof PartlyDone ? 'Only a part of it has run.' : 'It may have run.';
  const outcomes: Record<Write['state'], [Tone, string]> = {
    checking: ['plain', 'Checking. Nothing has been changed yet.'],
    sent: ['plain', 'Sent, so it can no longer be cancelled. Waiting for the server.'],
    done: ['good', 'Done.'],
    'not done':
      error instanceof AlreadyDone
        ? ['good', error.message]
        : ['bad', `Not done. ${error?.message}`],
    unknown: ['warn', `${doubt} Check the data before you send it again. ${error?.message}`],
  };
  const [tone, text] = outcomes[state];
  return { tone, text };
}

/** Runs the writes of a component, one at a time. `onEnd` is called only while the component is shown. */
export function useWrite(onEnd: (write: Write) => void) {
  const redraw = useRedraw();
  const own = useMemo(() => ({ write: null as Write | null, title: '', onEnd }), []);
  own.onEnd = onEnd;
  useHandOver(() => {
    const { title, write } = own;
    own.write = null;
    if (!write?.isRunning || write.cancel()) return undefined;
    return { title, ended: write.ended, outcome: () => outcomeOf(write) };
  });
  /** @param title - Names the write in the tray. */
  const start = async (title: string, work: (write: Write) => Promise<unknown>) => {
    if (own.write?.isRunning) return;
    const write = new Write(work, redraw);
    Object.assign(own, { title, write });
    redraw();
    await write.ended;
    if (own.write === write) own.onEnd(write);
  };
  return { write: own.write, start };
}

export function WriteStatus({ write }: { write: Write | null }) {
  if (write === null || write.state === 'done') return null;
  if (write.state === 'not done' && !(write.error instanceof AlreadyDone))
    return <Problem error={write.error} />;
  const { text, tone } = outcomeOf(write);
  return (
    <p class={`notice ${tone}`} role={write.isRunning ? 'status' : 'alert'}>
      {text}
    </p>
  );
}
