/** One key: its facts, its value, and what can be done to it. */
import { useEffect, useState } from 'preact/hooks';
import { Bytes, Empty, Gap, Problem, TypeTag } from '../../components/basics.js';
import { LongBytes, WorkButton } from '../../components/content.js';
import { FilterInput } from '../../components/filter-input.js';
import { type Form, FormDialog } from '../../components/form-dialog.js';
import { linkTo, useLoad } from '../../components/hooks.js';
import { Icon, IconButton } from '../../components/icons.js';
import { TOO_LARGE } from '../../connection/channel.js';
import type { KeySource } from '../../connection/key-source.js';
import type { Change } from '../../data/changes.js';
import { type KeyKind, KINDS } from '../../data/edits.js';
import { ALL } from '../../data/filter.js';
import { counted, duration, size, timeOfDay } from '../../data/format.js';
import { type AllowedActions, changesOfKey } from '../../data/rights.js';
import { type KeyFacts, readWhole, type Shown, type Value } from '../../data/values.js';
import { deleteForm, expiryForm, renameForm } from './forms.js';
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
  const [form, setForm] = useState<Form | null>(null);
  const key = useKey(source, db, name, revision);
  const { again, error, facts, reload, value } = key;
  const type = facts?.type ?? 'none';
  const kind = KINDS.get(type);
  const readRights = async () =>
    type === 'none' ? undefined : live?.allowed(db, name, changesOfKey(name, type));
  const allowed = useLoad(readRights, [type], undefined, [revision]);
  const rights = allowed.value ?? NO_RIGHTS;
  const onChange = ({ requests }: Change, isDone: boolean) => {
    const [command, , newName] = requests[0] ?? [];
    if (!isDone) reload();
    else key.reloadOr(() => onGone(command === 'RENAMENX' ? `${newName}` : undefined));
  };
  const readFacts = () => source.facts(db, name).finally(reload);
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
              <KeyTools
                {...{ name, readFacts, rights }}
                shown={{ facts, value, again }}
                ask={setForm}
              />
            )}
          </div>
        )}
      </div>
      {name.length > MAX_TITLE_BYTES && (
        <div>
          <LongBytes of={name} name="Full key name" />
        </div>
      )}
      {facts && type !== 'none' && (
        <KeyLine facts={facts} value={value} atMs={live && key.factsAtMs} />
      )}
      <Problem error={error} atMs={error !== TOO_LARGE && value ? key.atMs : undefined} />
      {!error && <Problem error={allowed.error} missing="The buttons for changes" />}
      <Gap text={value?.gap} />
      {error === TOO_LARGE && (
        <div class="value-tools">
          <button type="button" onClick={key.loadLarge}>
            Load it anyway
          </button>
        </div>
      )}
      {facts?.type === 'none' && (
        <Empty title="No such key">
          {live
            ? 'It has expired, was deleted, or never existed.'
            : 'It is not among the data of this report.'}
        </Empty>
      )}
      {value && type !== 'none' && kind === undefined && (
        <Empty title="No viewer for this type">Use the commands of its module.</Empty>
      )}
      {live && type === 'stream' && value && value.notes.length > 0 && (
        <Groups live={live} db={db} name={name} revision={value} />
      )}
      {live && kind && <ElementFilter key={type} kind={kind} loaded={key} />}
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
      {form && live && (
        <FormDialog
          {...{ form, onChange }}
          apply={(change, write) => live.apply(db, change, write)}
          onClose={() => setForm(null)}
        />
      )}
    </div>
  );
}

function ElementFilter({ kind, loaded }: { kind: KeyKind; loaded: ReturnType<typeof useKey> }) {
  const { filter, setFilter, value } = loaded;
  useEffect(() => () => setFilter(ALL), []);
  if (!kind.isFiltered && !kind.hasLookup) return null;
  const label = kind.hasLookup ? 'Look up an item' : `Filter ${kind.unit}s`;
  return (
    <div class="value-tools">
      <FilterInput
        label={label}
        placeholder={kind.hasLookup ? label : `${label}: text, or a*`}
        onChange={setFilter}
      />
      {kind.isFiltered && value && filter !== ALL && (
        <span class="muted" role="status">
          {counted(value.rows.length, kind.unit)} found{value.next !== null && ' so far'}
        </span>
      )}
    </div>
  );
}

/** @param atMs - When the facts were read from a server. */
function KeyLine(props: { facts: KeyFacts; value: Value | undefined; atMs: number | undefined }) {
  const { atMs, facts, value } = props;
  const { bytes, ttlMs, type } = facts;
  const unit = KINDS.get(type)?.unit;
  return (
    <p class="key-line">
      <TypeTag type={type} />
      {value && unit && <span>{counted(value.length, unit)}</span>}
      <span>{bytes === null ? 'memory usage unknown' : `${size(bytes)} in memory`}</span>
      <span>{ttlMs < 0 ? 'no expiry' : `expires in ${duration(ttlMs)}`}</span>
      {ttlMs >= 0 && atMs && <span>as of {timeOfDay(atMs)}</span>}
    </p>
  );
}

function KeyTools(props: {
  name: string;
  shown: Shown;
  rights: AllowedActions;
  readFacts(): Promise<KeyFacts>;
  ask(form: Form): void;
}) {
  const { ask, name, readFacts, rights, shown } = props;
  return (
    <>
      {rights.has('expire') && (
        <WorkButton work={async () => ask(expiryForm(name, await readFacts()))}>Expiry</WorkButton>
      )}
      {rights.has('rename') && (
        <button type="button" onClick={() => ask(renameForm(name))}>
          Rename
        </button>
      )}
      {rights.has('unlink') && (
        <button
          type="button"
          onClick={() => ask(deleteForm(name, rights.has('delete') ? shown : undefined))}
        >
          Delete
        </button>
      )}
    </>
  );
}
