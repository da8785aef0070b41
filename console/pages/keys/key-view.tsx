/** One key: its facts, its value, and what can be done to it. */
import { useState } from 'preact/hooks';
import { Bytes, Empty, Problem, TypeTag } from '../../components/basics.js';
import { LongBytes } from '../../components/content.js';
import { FilterInput } from '../../components/filter-input.js';
import { FormDialog } from '../../components/form-dialog.js';
import { linkTo, useLoad } from '../../components/hooks.js';
import { Icon, IconButton } from '../../components/icons.js';
import { TOO_LARGE } from '../../connection/channel.js';
import type { KeySource } from '../../connection/key-source.js';
import { applyChange, type Change } from '../../data/changes.js';
import { KINDS } from '../../data/edits.js';
import { ALL } from '../../data/filter.js';
import { counted, duration, size } from '../../data/format.js';
import type { AllowedActions } from '../../data/rights.js';
import { type KeyFacts, readWhole, type Shown, type Value } from '../../data/values.js';
import { deleteForm, expiryForm, type KeyForm, renameForm } from './forms.js';
import { Groups } from './groups.js';
import { useKey } from './use-key.js';
import { ValueView } from './value-view.js';

interface KeyViewProps {
  readonly source: KeySource;
  readonly db: number;
  readonly name: string;
  /** Changes when the data may have changed. */
  readonly revision: number;
  /** The key no longer exists. @param newName - If it was renamed. */
  readonly onGone: (newName?: string) => void;
}

const NO_RIGHTS: AllowedActions = new Set();
const MAX_TITLE_BYTES = 1000;

export function KeyView({ db, name, onGone, revision, source }: KeyViewProps) {
  const { live } = source;
  const [form, setForm] = useState<KeyForm | null>(null);
  const key = useKey(source, db, name, revision);
  const { again, error, facts, reload, value } = key;
  const type = facts?.type ?? 'none';
  const kind = KINDS.get(type);
  const readRights = async () => (type === 'none' ? undefined : live?.rightsOfKey(db, name, type));
  const rights = useLoad(readRights, [type], undefined, [revision]).value ?? NO_RIGHTS;
  const run = async (change: Change) => {
    await live?.run(db, name, () => applyChange(change));
    const [command, , newName] = change.requests[0] ?? [];
    const { type } = await source.facts(db, name);
    if (type === 'none') onGone(command === 'RENAMENX' ? `${newName}` : undefined);
    else reload();
  };
  const whole =
    live && ((field?: string) => live.run(db, name, () => readWhole(name, type, field), true));
  return (
    <div class="key-view">
      <div class="key-head">
        <a class="back" href={linkTo('keys', db)} aria-label="Back to the keys">
          <Icon name="back" />
        </a>
        <h2>
          <Bytes of={name} max={MAX_TITLE_BYTES} />
        </h2>
        {source.linkToHistory && (
          <a class="tools" href={source.linkToHistory(db, name)}>
            Show its events
          </a>
        )}
        {live && (
          <div class="tools">
            <IconButton icon="reload" label="Reload the key" onClick={reload} />
            {facts && (value || error) && (
              <KeyTools name={name} shown={{ facts, value, again }} rights={rights} ask={setForm} />
            )}
          </div>
        )}
      </div>
      {name.length > MAX_TITLE_BYTES && (
        <div>
          <LongBytes of={name} name="Full key name" />
        </div>
      )}
      {facts && type !== 'none' && <KeyLine facts={facts} value={value} />}
      <Problem error={error} />
      {error === TOO_LARGE && (
        <div class="value-tools">
          <button type="button" onClick={key.loadLarge}>
            Load it anyway
          </button>
        </div>
      )}
      {facts?.type === 'none' && (
        <Empty title="No such key">It has expired, was deleted, or never existed.</Empty>
      )}
      {value && type !== 'none' && kind === undefined && (
        <Empty title="No viewer for this type">Use the commands of its module.</Empty>
      )}
      {live && type === 'stream' && value && value.notes.length > 0 && (
        <Groups live={live} db={db} name={name} revision={value} />
      )}
      {live && kind?.isFiltered && (
        <div class="value-tools">
          <FilterInput
            label={`Filter ${kind.unit}s`}
            placeholder={`Filter ${kind.unit}s: text, or a*`}
            onChange={key.setFilter}
          />
          {value && key.filter !== ALL && (
            <span class="muted" role="status">
              {counted(value.rows.length, kind.unit)} found{value.next !== null && ' so far'}
            </span>
          )}
        </div>
      )}
      {live && kind?.hasLookup && (
        <div class="value-tools">
          <FilterInput
            label="Look up an item"
            placeholder="Look up an item"
            onChange={key.setFilter}
          />
        </div>
      )}
      {value && kind && <ValueView {...{ kind, name, rights, type, value, whole }} ask={setForm} />}
      {value && value.next !== null && (
        <div class="value-tools">
          {live && (
            <button type="button" onClick={key.loadMore}>
              Load more
            </button>
          )}
          {live && type === 'string' && (
            <button type="button" onClick={key.loadLarge}>
              Load all
            </button>
          )}
          {!live && <span class="muted">The report includes only this part.</span>}
        </div>
      )}
      {form && <FormDialog form={{ ...form, run }} onClose={() => setForm(null)} />}
    </div>
  );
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

function KeyTools(props: {
  name: string;
  shown: Shown;
  rights: AllowedActions;
  ask(form: KeyForm): void;
}) {
  const { ask, name, rights, shown } = props;
  const tools = [
    ['expire', 'Expiry', () => expiryForm(name, shown.facts)],
    ['rename', 'Rename', () => renameForm(name)],
    ['delete', 'Delete', () => deleteForm(name, shown)],
  ] as const;
  return (
    <>
      {tools.map(
        ([action, text, formOf]) =>
          rights.has(action) && (
            <button key={action} type="button" onClick={() => ask(formOf())}>
              {text}
            </button>
          ),
      )}
    </>
  );
}
