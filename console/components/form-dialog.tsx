/** Asks for the values of a change, shows the commands that it will run, and runs them. */
import type { ComponentChildren as Children } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Change, Conflict } from '../data/changes.js';
import {
  briefCommandText,
  bytesOfText,
  escaped,
  isReadable,
  textOf,
  unescaped,
} from '../data/text.js';
import type { Write } from '../data/write.js';
import { Bytes } from './basics.js';
import { useWrite, WriteStatus } from './outcomes.js';

export interface FormInput {
  readonly label: string;
  /** A byte string. */
  readonly value?: string;
  readonly isMultiline?: boolean;
  /** Whether it is a number, for which escapes make no sense. */
  readonly isNumber?: boolean;
}

export interface Form {
  readonly title: string;
  readonly inputs: readonly FormInput[];
  /** The text of the button. */
  readonly action: string;
  readonly isDestructive?: boolean;
  /** @throws {Error} When the values are not valid. */
  plan(values: string[]): Change;
}

interface FormDialogProps {
  readonly form: Form;
  readonly apply: (change: Change, write: Write) => Promise<unknown>;
  /** The change has run, or may have. */
  readonly onChange: (change: Change, isDone: boolean) => void;
  readonly onClose: () => void;
  /** Controls above the inputs. */
  readonly children?: Children;
}

/** Sends the changes of a form. */
function useSubmit(
  { apply, form, onChange }: FormDialogProps,
  values: ReturnType<typeof useValues>,
  close: () => void,
) {
  const last = useRef<{ change?: Change; texts?: unknown; preview?: string; isResent?: boolean }>(
    {},
  ).current;
  const { start, write } = useWrite(({ state }) => {
    if (state === 'done') close();
    if (last.change) onChange(last.change, state === 'done');
  });
  const submit = (change?: Change) => {
    const plan = () => change ?? form.plan(values.bytes());
    const preview = previewOf(plan);
    return start(preview, async (own) => {
      Object.assign(last, { preview, texts: values.texts, isResent: write?.state === 'unknown' });
      last.change = plan();
      await apply(last.change, own);
    });
  };
  const conflict = write?.error instanceof Conflict ? write.error : undefined;
  const isInDoubt = conflict !== undefined && last.isResent;
  return { conflict, isInDoubt, last, submit, write };
}

/** To plan the change of a longer text takes too long for each key. */
const LONG_TEXT = 20_000;
const TYPING_PAUSE_MS = 700;

function usePreview({ plan }: Form, { bytes, texts }: ReturnType<typeof useValues>) {
  const [late, setLate] = useState('…');
  const isLong = Object.values(texts).some(({ length }) => length > LONG_TEXT);
  const preview = () => previewOf(() => plan(bytes()));
  useEffect(() => {
    setLate('…');
    const timer = isLong ? setTimeout(() => setLate(preview()), TYPING_PAUSE_MS) : undefined;
    return () => clearTimeout(timer);
  }, [texts]);
  return isLong ? late : preview();
}

export function FormDialog(props: FormDialogProps) {
  const { children, form, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const values = useValues(form.inputs);
  const close = () => dialog.current?.close();
  const { conflict, isInDoubt, last, submit, write } = useSubmit(props, values, close);
  const anyway = last.texts === values.texts ? conflict?.anyway : undefined;
  const preview = usePreview(form, values);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const isUnknown = write?.state === 'unknown';
  // The dialog shows what it has sent, until the outcome is known.
  const isLocked = write?.isRunning === true || isUnknown;
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (!isUnknown) void submit();
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="dialog-title">
      <form onSubmit={onSubmit}>
        <h2 id="dialog-title">{form.title}</h2>
        {children && <fieldset disabled={isLocked}>{children}</fieldset>}
        {form.inputs.map((input) => (
          <Field
            key={input.label}
            input={input}
            text={values.texts[input.label] ?? ''}
            isLocked={isLocked}
            onInput={values.set}
          />
        ))}
        {form.inputs.some(({ isNumber }) => !isNumber) && (
          <label class="check">
            <input
              type="checkbox"
              checked={values.hasEscapes}
              disabled={isLocked}
              onChange={values.toggleEscapes}
            />
            <span>
              Read <code>\xNN</code> as a byte, and <code>\\</code> as a backslash
            </span>
          </label>
        )}
        <div class="preview">
          <span class="muted">
            {write?.state === 'sent' || isUnknown ? 'Was sent' : 'Will run'}
          </span>
          <pre>{isLocked ? last.preview : preview}</pre>
        </div>
        <WriteStatus write={write} />
        {isInDoubt && <p class="notice warn">Your own first attempt may be what has changed it.</p>}
        {conflict?.anyway?.theirs !== undefined && (
          <div class="preview">
            <span class="muted">The server has now</span>
            <pre>
              <Bytes of={conflict.anyway.theirs} max={2000} multiline />
            </pre>
          </div>
        )}
        <div class="tools">
          <button type="button" onClick={close}>
            {write?.state === 'sent' || isUnknown ? 'Close' : 'Cancel'}
          </button>
          {(anyway || isUnknown) && (
            <button type="button" onClick={() => submit(anyway?.change ?? last.change)}>
              {anyway?.action ?? 'Send again'}
            </button>
          )}
          <button
            type="submit"
            class={form.isDestructive ? 'danger' : 'primary'}
            aria-disabled={isLocked}
          >
            {form.action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** The texts of the inputs. Escapes are on from the start where a value needs them, and only then. */
function useValues(inputs: readonly FormInput[]) {
  const needsEscapes = ({ isMultiline, value = '' }: FormInput) => !isReadable(value, isMultiline);
  const [hasEscapes, setEscapes] = useState(() => inputs.some(needsEscapes));
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>(() => {
    const show = hasEscapes ? escaped : textOf;
    return Object.fromEntries(
      inputs.map((one) => [one.label, show(one.value ?? '', one.isMultiline)]),
    );
  });
  return {
    hasEscapes,
    texts,
    bytes: () =>
      inputs.map(({ label }) => (hasEscapes ? unescaped : bytesOfText)(texts[label] ?? '')),
    set: (label: string, text: string) => setTexts((old) => ({ ...old, [label]: text })),
    toggleEscapes() {
      setEscapes(!hasEscapes);
      // They stand for other bytes now.
      setTexts({ ...texts });
    },
  };
}

function Field(props: {
  input: FormInput;
  text: string;
  isLocked: boolean;
  onInput(label: string, text: string): void;
}) {
  const { input, text } = props;
  const common = {
    id: `input-${input.label.replaceAll(' ', '-')}`,
    value: text,
    readOnly: props.isLocked,
    spellcheck: false,
    autocomplete: 'off',
    onInput: ({ currentTarget }: Event) =>
      props.onInput(input.label, (currentTarget as HTMLInputElement).value),
  };
  const rows = Math.min(16, Math.max(3, text.split('\n', 16).length, Math.ceil(text.length / 70)));
  const submitByKeys = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    (event.currentTarget as HTMLTextAreaElement).form?.requestSubmit();
  };
  return (
    <div class="field">
      <label for={common.id}>{input.label}</label>
      {input.isMultiline ? (
        <textarea
          {...common}
          rows={rows}
          wrap={input.label === 'Document' && text.length > LONG_TEXT ? 'off' : 'soft'}
          onKeyDown={submitByKeys}
        />
      ) : (
        <input {...common} type="text" />
      )}
    </div>
  );
}

function previewOf(plan: () => Change): string {
  try {
    return plan().requests.map(briefCommandText).join('\n') || 'Nothing: it is unchanged.';
  } catch (error) {
    return (error as Error).message;
  }
}
