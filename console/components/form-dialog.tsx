/** Asks for the values of a change, shows the commands that it will run, and runs them. */
import type { ComponentChildren as Children } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { CommandWords } from '../data/replies.js';
import {
  briefCommandText,
  bytesOfText,
  escaped,
  isReadable,
  textOf,
  unescaped,
} from '../data/text.js';
import { Problem } from './basics.js';

export interface FormInput {
  readonly label: string;
  /** A byte string. */
  readonly value?: string;
  readonly isMultiline?: boolean;
  /** Whether it is a number, for which escapes make no sense. */
  readonly isNumber?: boolean;
}

interface Form<Plan extends { readonly requests: readonly CommandWords[] }> {
  readonly title: string;
  readonly inputs: readonly FormInput[];
  /** The text of the button. */
  readonly action: string;
  readonly isDestructive?: boolean;
  /** @throws {Error} When the values are not valid. */
  plan(values: string[]): Plan;
  /** The text of a button that is offered after a failure, and its plan. */
  readonly fallback?: { readonly action: string; readonly plan: Plan };
  run(plan: Plan): Promise<unknown>;
}

interface FormDialogProps<Plan extends { readonly requests: readonly CommandWords[] }> {
  readonly form: Form<Plan>;
  readonly onClose: () => void;
  /** Controls above the inputs. */
  readonly children?: Children;
}

export function FormDialog<Plan extends { readonly requests: readonly CommandWords[] }>(
  props: FormDialogProps<Plan>,
) {
  const { children, form, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const values = useValues(form.inputs);
  const [state, setState] = useState<{ error?: Error; isRunning?: true }>({});
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const submit = async (event: Event, plan?: Plan) => {
    event.preventDefault();
    if (state.isRunning) return;
    setState({ isRunning: true });
    try {
      await form.run(plan ?? form.plan(values.bytes));
      dialog.current?.close();
    } catch (error) {
      setState({ error: error as Error });
    }
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="dialog-title">
      <form onSubmit={submit}>
        <h2 id="dialog-title">{form.title}</h2>
        {children}
        {form.inputs.map((input) => (
          <Field key={input.label} input={input} text={values.textOf(input)} onInput={values.set} />
        ))}
        {form.inputs.some(({ isNumber }) => !isNumber) && (
          <label class="check">
            <input type="checkbox" checked={values.hasEscapes} onChange={values.toggleEscapes} />
            <span>
              Read <code>\xNN</code> as a byte, and <code>\\</code> as a backslash
            </span>
          </label>
        )}
        <div class="preview">
          <span class="muted">Will run</span>
          <pre>{previewOf(() => form.plan(values.bytes).requests)}</pre>
        </div>
        <Problem error={state.error} />
        <div class="tools">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          {state.error && form.fallback && (
            <button type="button" onClick={(event) => submit(event, form.fallback?.plan)}>
              {form.fallback.action}
            </button>
          )}
          <button type="submit" class={form.isDestructive ? 'danger' : 'primary'}>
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
  onInput(label: string, text: string): void;
}) {
  const { input, text } = props;
  const common = {
    id: `input-${input.label.replaceAll(' ', '-')}`,
    value: text,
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

function previewOf(requests: () => readonly CommandWords[]): string {
  try {
    return requests().map(briefCommandText).join('\n');
  } catch (error) {
    return (error as Error).message;
  }
}
