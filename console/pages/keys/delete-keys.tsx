/** The dialog that deletes keys by a pattern. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Bar, Bytes, Gap, Problem } from '../../components/basics.js';
import { useRedraw } from '../../components/hooks.js';
import { type Outcome, useHandOver } from '../../components/outcomes.js';
import { Deletion } from '../../connection/deletion.js';
import type { LiveSource } from '../../connection/key-source.js';
import { KINDS } from '../../data/edits.js';
import { globOf } from '../../data/filter.js';
import { count, counted } from '../../data/format.js';

interface DeleteKeysProps {
  readonly live: LiveSource;
  readonly db: number;
  /** Empty for all. */
  readonly type: string;
  /** The first text of the pattern. */
  readonly pattern: string;
  readonly onClose: (hasDeleted: boolean) => void;
}

const EXAMPLES = 5;

export function DeleteKeys({ db, live, onClose, pattern, type }: DeleteKeysProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const user = useRef({ hasDeleted: false, hasSeen: false }).current;
  const redraw = useRedraw(50);
  const [text, setText] = useState(pattern);
  const [deletion, setDeletion] = useState<Deletion | null>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useEffect(() => () => deletion?.stop(), [deletion]);
  useHandOver(() => {
    deletion?.stop();
    // Only the button shows that the user has seen the result: a second Escape may follow the first immediately.
    if (deletion?.state !== 'deleting' && (deletion?.state !== 'ended' || user.hasSeen))
      return undefined;
    return { title: `Delete ${text}`, ended: deletion.ended, outcome: () => outcomeOf(deletion) };
  });
  const state = deletion?.state;
  const isRunning = state === 'counting' || state === 'deleting';
  // Enter only ever counts.
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (isRunning || text === '') return;
    const next = new Deletion(live, { db, match: globOf(text), type }, redraw);
    setDeletion(next);
    void next.count();
  };
  const onDelete = () => {
    user.hasDeleted = true;
    if (deletion?.state === 'counted') deletion.delete();
  };
  // Escape stops a deletion, and leaves its result on the screen.
  const onCancel = (event: Event) => {
    if (deletion?.state !== 'deleting' || deletion.isStopped) return;
    event.preventDefault();
    deletion.stop();
  };
  const close = () => {
    user.hasSeen = true;
    dialog.current?.close();
  };
  const onInput = (typed: string) => {
    setText(typed);
    setDeletion(null);
  };
  return (
    <dialog
      ref={dialog}
      onCancel={onCancel}
      onClose={() => onClose(user.hasDeleted)}
      aria-labelledby="dialog-title"
    >
      <form onSubmit={onSubmit}>
        <h2 id="dialog-title">Delete keys by pattern</h2>
        <p class="muted">
          Keys of {type === '' ? 'all types' : `the type ${KINDS.get(type)?.label}`} in db{db}
          {deletion?.place && `, on ${deletion.place}`}. They are counted first.
        </p>
        <PatternField text={text} isLocked={state === 'deleting'} onInput={onInput} />
        {deletion && <Progress deletion={deletion} />}
        <Gap text={deletion?.gap} />
        <Problem error={deletion?.error} />
        <div class="tools">
          {isRunning ? (
            <button key="stop" type="button" onClick={() => deletion?.stop()}>
              Stop
            </button>
          ) : (
            <>
              <button type="button" onClick={close}>
                Close
              </button>
              {state === 'counted' && deletion !== null && deletion.found.size > 0 && (
                <button type="button" class="danger" onClick={onDelete}>
                  Delete {counted(deletion.found.size, 'key')}
                </button>
              )}
              {/* Last, so that a double click on it does not hit Delete. */}
              <button type="submit" class={state === 'counted' ? '' : 'primary'}>
                Count
              </button>
            </>
          )}
        </div>
      </form>
    </dialog>
  );
}

function PatternField(props: { text: string; isLocked: boolean; onInput(text: string): void }) {
  return (
    <div class="field">
      <label for="pattern">Pattern</label>
      <input
        id="pattern"
        type="text"
        placeholder="session:*"
        value={props.text}
        readOnly={props.isLocked}
        spellcheck={false}
        autocomplete="off"
        onInput={({ currentTarget }) => props.onInput(currentTarget.value)}
      />
    </div>
  );
}

function outcomeOf(deletion: Deletion): Outcome {
  const { deleted, done, found, gap, isPartial, isStopped, rejected, state, unknown } = deletion;
  const progress = `Deleted ${count(deleted)} of ${counted(found.size, 'key')}.`;
  if (state === 'deleting') {
    const stopping = isStopped ? ' Stopping after the keys that were already sent.' : '';
    return { tone: 'plain', text: progress + stopping };
  }
  const gone = done - deleted - rejected;
  const text = [
    done < found.size ? `Stopped. ${progress}` : progress,
    unknown > 0 && `${counted(unknown, 'more key')} got no reply, and may have been deleted.`,
    gone > 0 && `Already deleted: ${count(gone)}.`,
    rejected > 0 && `Rejected: ${count(rejected)}.`,
    (gap || isPartial) && 'Not all keys were scanned, so more may match.',
  ];
  const isComplete = deleted + gone === found.size && !gap && !isPartial;
  return { tone: isComplete ? 'good' : 'warn', text: text.filter(Boolean).join(' ') };
}

function Progress({ deletion }: { deletion: Deletion }) {
  const { done, found, isPartial, state, total, visited } = deletion;
  const names = found.values();
  const examples = Array.from(
    { length: Math.min(EXAMPLES, found.size) },
    () => `${names.next().value}`,
  );
  const matches = `${counted(found.size, 'key')} ${found.size === 1 ? 'matches' : 'match'}`;
  const text = {
    counting: `${matches} so far.`,
    counted: isPartial
      ? `${matches} so far. The scan has not finished, so there may be more.`
      : `${matches}.`,
    deleting: outcomeOf(deletion).text,
    ended: outcomeOf(deletion).text,
  }[state];
  return (
    <div class="preview progress">
      <strong role="status">{text}</strong>
      {state === 'counting' && <Bar share={visited / total} />}
      {state === 'deleting' && <Bar share={done / found.size} />}
      {state === 'counted' && examples.map((name) => <Bytes key={name} of={name} max={100} />)}
      {state === 'counted' && found.size > EXAMPLES && (
        <span class="muted">and {count(found.size - EXAMPLES)} more</span>
      )}
    </div>
  );
}
