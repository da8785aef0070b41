/** One key: its facts, its value, and what can be done to it. */
import { useState } from 'preact/hooks';
import type { KeySource } from '../../connection/key-source.js';
import { type Change, KINDS } from '../../data/edits.js';
import { counted, duration, size } from '../../data/format.js';
import { joinPages, type KeyFacts, type Value } from '../../data/values.js';
import { Bytes, Empty, Problem, TypeTag } from '../../parts/basics.js';
import { FormDialog } from '../../parts/form-dialog.js';
import { linkTo, useLoad } from '../../parts/hooks.js';
import { Icon, IconButton } from '../../parts/icons.js';
import { deleteForm, expiryForm, type KeyForm, renameForm } from './forms.js';
import { ValueView } from './value-view.js';

interface KeyViewProps {
  readonly source: KeySource;
  readonly db: number;
  readonly name: string;
  /** The key no longer exists. @param newName - If it was renamed. */
  readonly onGone: (newName?: string) => void;
}

export function KeyView({ db, name, onGone, source }: KeyViewProps) {
  const [form, setForm] = useState<KeyForm | null>(null);
  const { error, facts, loadMore, reload, value } = useKey(source, db, name);
  const ask = source.apply ? setForm : null;
  const kind = KINDS.get(facts?.type ?? '');
  const run = async (change: Change) => {
    await source.apply?.(db, change);
    const [command, , newName] = change.requests[0] ?? [];
    const { type } = await source.facts(db, name);
    if (type === 'none') onGone(command === 'RENAMENX' ? `${newName}` : undefined);
    else reload();
  };
  return (
    <div class="key-view">
      <div class="key-head">
        <a class="back" href={linkTo('keys', db)} aria-label="Back to the keys">
          <Icon name="back" />
        </a>
        <h2>
          <Bytes of={name} max={1000} />
        </h2>
        {ask && <KeyTools name={name} facts={facts} ask={ask} reload={reload} />}
      </div>
      {facts && facts.type !== 'none' && <KeyLine facts={facts} value={value} />}
      <Problem error={error} />
      {facts?.type === 'none' && (
        <Empty title="No such key">It has expired, was deleted, or never existed.</Empty>
      )}
      {value && facts?.type !== 'none' && kind === undefined && (
        <Empty title="No viewer for this type">Use the commands of its module.</Empty>
      )}
      {value && kind && <ValueView name={name} kind={kind} value={value} ask={ask} />}
      {value && value.next !== null && (
        <p class="value-tools">
          {ask ? (
            <button type="button" onClick={loadMore}>
              Load more
            </button>
          ) : (
            <span class="muted">The report has only this part.</span>
          )}
        </p>
      )}
      {form && <FormDialog form={{ ...form, run }} onClose={() => setForm(null)} />}
    </div>
  );
}

/** Reads the facts and the first page, and more on request. A reload reads as many pages as were shown. */
function useKey(source: KeySource, db: number, name: string) {
  const [shown] = useState<{ pages: number; value?: Value | undefined }>({ pages: 1 });
  const facts = useLoad(() => source.facts(db, name), []);
  const read = async () => {
    if (facts.value === undefined) return undefined;
    const page = (cursor: string) => source.value(db, name, facts.value?.type ?? '', cursor);
    let value = shown.value ?? (await page(''));
    const missing = shown.value === undefined ? shown.pages - 1 : 1;
    for (let i = 0; i < missing && value.next !== null; i++) {
      value = joinPages(value, await page(value.next));
    }
    return value;
  };
  const value = useLoad(read, [facts.value?.type]);
  return {
    facts: facts.value,
    value: value.value,
    error: facts.error ?? value.error,
    loadMore() {
      Object.assign(shown, { pages: shown.pages + 1, value: value.value });
      value.reload();
    },
    reload() {
      shown.value = undefined;
      facts.reload();
      value.reload();
    },
  };
}

function KeyLine({
  facts: { bytes, ttlMs, type },
  value,
}: {
  facts: KeyFacts;
  value: Value | undefined;
}) {
  const unit = KINDS.get(type)?.unit;
  return (
    <p class="key-line">
      <TypeTag type={type} />
      {value && unit && <span>{counted(value.length, unit)}</span>}
      {bytes !== null && <span>{size(bytes)} in memory</span>}
      <span>{ttlMs < 0 ? 'no expiry' : `expires in ${duration(ttlMs)}`}</span>
    </p>
  );
}

interface KeyToolsProps {
  readonly name: string;
  readonly facts: KeyFacts | undefined;
  readonly ask: (form: KeyForm) => void;
  readonly reload: () => void;
}

function KeyTools({ ask, facts, name, reload }: KeyToolsProps) {
  return (
    <div class="tools">
      <IconButton icon="reload" label="Reload the key" onClick={reload} />
      {facts && facts.type !== 'none' && (
        <>
          <button type="button" onClick={() => ask(expiryForm(name, facts.ttlMs))}>
            Expiry
          </button>
          <button type="button" onClick={() => ask(renameForm(name))}>
            Rename
          </button>
          <button type="button" onClick={() => ask(deleteForm(name))}>
            Delete
          </button>
        </>
      )}
    </div>
  );
}
