/** Asks for the values of a change, shows the commands that it will run, and runs them. */
import type { ComponentChildren as Children } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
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
  values: string[],
  close: () => void,
) {
  const last = useRef<{ change?: Change; values?: string; preview?: string }>({}).current;
  const { start, write } = useWrite(({ state }) => {
    if (state === 'done') close();
    if (state !== 'not done' && last.change) onChange(last.change, state === 'done');
  });
  const submit = (change?: Change) => {
    const preview = previewOf(() => change ?? form.plan(values));
    return start(preview, async (write) => {
      Object.assign(last, { preview, values: JSON.stringify(values) });
      last.change = change ?? form.plan(values);
      await apply(last.change, write);
    });
  };
  const isSame = last.values === JSON.stringify(values);
  const anyway = isSame && write?.error instanceof Conflict ? write.error.anyway : undefined;
  return { anyway, last, submit, write };
}

export function FormDialog(props: FormDialogProps) {
  const { children, form, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const values = useValues(form.inputs);
  const close = () => dialog.current?.close();
  const { anyway, last, submit, write } = useSubmit(props, values.bytes, close);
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
            text={values.textOf(input)}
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
          <pre>{isLocked ? last.preview : previewOf(() => form.plan(values.bytes))}</pre>
        </div>
        <WriteStatus write={write} />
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
    bytes: inputs.map(({ label }) => (hasEscapes ? unescaped : bytesOfText)(texts[label] ?? '')),
    textOf: ({ label }: FormInput) => texts[label] ?? '',
    set: (label: string, text: string) => setTexts((old) => ({ ...old, [label]: text })),
    toggleEscapes: () => setEscapes(!hasEscapes),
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
  const rows = Math.min(16, Math.max(3, text.split('\n').length, Math.ceil(text.length / 70)));
  const submitByKeys = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    (event.currentTarget as HTMLTextAreaElement).form?.requestSubmit();
  };
  return (
    <div class="field">
      <label for={common.id}>{input.label}</label>
      {input.isMultiline ? (
        <textarea {...common} rows={rows} onKeyDown={submitByKeys} />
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
