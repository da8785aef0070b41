/** The Keys page: the tree beside the selected key. */

import { useEffect, useMemo, useState } from 'preact/hooks';
import { Bar, Empty, Gap, KeyLink, Problem, Scroller } from '../../components/basics.js';
import { DatabaseChoice } from '../../components/database-choice.js';
import { FilterInput } from '../../components/filter-input.js';
import { FormDialog } from '../../components/form-dialog.js';
import { linkTo } from '../../components/hooks.js';
import { IconButton } from '../../components/icons.js';
import type { KeySource, LiveSource } from '../../connection/key-source.js';
import { type EditableKind, KINDS } from '../../data/edits.js';
import { ALL, narrowestPattern } from '../../data/filter.js';
import { count, counted } from '../../data/format.js';
import { REDIS_TYPES } from '../../data/values.js';
import { DeleteKeys } from './delete-keys.js';
import { newKeyForm } from './forms.js';
import { KeyView } from './key-view.js';
import { Tree } from './tree.js';
import { useRights } from './use-rights.js';
import { type Scan, useScan } from './use-scan.js';

interface KeysProps {
  readonly source: KeySource;
  readonly db: number;
  readonly selected: string | undefined;
  /** Changes when the data may have changed. */
  readonly revision?: number;
}

const TYPES = [...KINDS.keys()].filter((type) => !REDIS_TYPES.has(type));

export function KeysPage({ db, revision: writes = 0, selected, source }: KeysProps) {
  const { live } = source;
  const [{ filter, text }, setFilter] = useState({ filter: ALL, text: '' });
  const [type, setType] = useState('');
  const [round, setRound] = useState(0);
  const [deletions, setDeletions] = useState(0);
  const revision = writes + deletions;
  /** A dialog ends with the database in which it was opened. */
  const [dialog, setDialog] = useState<{ kind: 'new' | 'delete'; db: number } | null>(null);
  useEffect(() => setDialog(null), [db]);
  const scan = useScan(source, db, filter, type, round + revision);
  const opened = useMemo(() => new Map<string, boolean>(), [db]);
  const { creatable, error, mayDelete } = useRights(source, scan, selected, round + writes);
  const again = () => setRound((old) => old + 1);
  const show = (name: string) => {
    again();
    location.hash = linkTo('keys', db, name);
  };
  const onGone = (newName?: string) => {
    if (newName !== undefined) return show(newName);
    if (filter.test(selected ?? '')) scan.root.remove(selected ?? '');
    if (scan.exact === selected) scan.exact = undefined;
    location.hash = linkTo('keys', db);
  };
  const open = (kind: 'new' | 'delete') => () => setDialog({ kind, db });
  const shownDialog = dialog?.db === db ? dialog.kind : null;
  return (
    <main class={`split ${selected === undefined ? '' : 'has-detail'}`}>
      <h1 class="unseen">Keys</h1>
      <div class="list">
        <div class="filters">
          <DatabaseChoice page="keys" db={db} others={scan.databases?.sizes.keys() ?? []} />
          <FilterInput
            label="Filter keys"
            placeholder="Text, or user:*"
            onChange={(filter, text) => setFilter({ filter, text })}
          />
          <TypeChoice onChange={setType} />
        </div>
        <div class="status">
          <ScanStatus scan={scan} />
          {live && (
            <span class="tools">
              <IconButton icon="reload" label="Scan again" onClick={again} />
              {mayDelete && (
                <IconButton icon="remove" label="Delete by pattern" onClick={open('delete')} />
              )}
              {creatable.length > 0 && (
                <IconButton icon="plus" label="New key" onClick={open('new')} />
              )}
            </span>
          )}
        </div>
        <Problem error={scan.error} />
        {!scan.error && <Problem error={error} missing="The buttons for changes" />}
        <Gap text={scan.databases?.gap} />
        <ExactMatch scan={scan} />
        {scan.root.count > 0 && (
          <Tree source={source} scan={scan} selected={selected} opened={opened} />
        )}
        {scan.root.count === 0 && scan.state === 'done' && (
          <NoKeys scan={scan} onCreate={creatable.length > 0 ? open('new') : undefined} />
        )}
      </div>
      <Scroller label="Selected key" class="detail">
        {selected === undefined ? (
          <Empty title="No key selected">Choose one in the tree to see its value.</Empty>
        ) : (
          <KeyView
            key={`${db} ${selected}`}
            {...{ db, onGone, revision, source }}
            name={selected}
          />
        )}
      </Scroller>
      {shownDialog === 'new' && live && (
        <NewKey
          {...{ db, live }}
          types={creatable}
          onChange={(name, isDone) => (isDone ? show(name) : again())}
          onClose={() => setDialog(null)}
        />
      )}
      {shownDialog === 'delete' && live && (
        <DeleteKeys
          {...{ db, live, type }}
          pattern={narrowestPattern(text, scan.exact)}
          onClose={(hasDeleted) => {
            setDialog(null);
            if (hasDeleted) setDeletions(deletions + 1);
          }}
        />
      )}
    </main>
  );
}

function ExactMatch({ scan: { exact, query, root } }: { scan: Scan }) {
  if (exact === undefined || root.count < 2) return null;
  return (
    <p class="exact">
      <span class="muted">Exactly </span>
      <KeyLink db={query.db} name={exact} />
    </p>
  );
}

function NoKeys({
  onCreate,
  scan: { databases, filter, query },
}: {
  scan: Scan;
  onCreate: (() => void) | undefined;
}) {
  if (databases?.gap) return <Empty title="No key was found" />;
  if (filter !== ALL || query.type !== '') return <Empty title="No key matches" />;
  return (
    <Empty title="This database is empty">
      {onCreate && (
        <button type="button" onClick={onCreate}>
          Create a key
        </button>
      )}
    </Empty>
  );
}

function TypeChoice({ onChange }: { onChange(type: string): void }) {
  return (
    <select aria-label="Type" onChange={({ currentTarget }) => onChange(currentTarget.value)}>
      <option value="">All types</option>
      <TypeOptions of={TYPES} />
    </select>
  );
}

function TypeOptions({ of }: { of: readonly string[] }) {
  return (
    <>
      {of.map((type) => (
        <option key={type} value={type}>
          {KINDS.get(type)?.label}
        </option>
      ))}
    </>
  );
}

function ScanStatus({ scan }: { scan: Scan }) {
  const { databases, query, root, state } = scan;
  const total = databases?.sizes.get(query.db) ?? 0;
  const visited = Math.min(scan.visited, total || scan.visited);
  const progress = total > 0 ? `${count(visited)} of ${count(total)}` : count(visited);
  if (state === 'running') {
    return (
      <>
        <span>Scanned {progress}</span>
        <Bar share={visited / total} />
        <button type="button" class="link" onClick={() => scan.stop()}>
          Stop
        </button>
      </>
    );
  }
  const isFiltered = scan.filter !== ALL || query.type !== '';
  const found = counted(root.count, 'key') + (isFiltered && total > 0 ? ` of ${count(total)}` : '');
  return <output>{state === 'done' ? found : `Stopped after ${progress}`}</output>;
}

function NewKey(props: {
  live: LiveSource;
  db: number;
  types: readonly string[];
  onChange(name: string, isDone: boolean): void;
  onClose(): void;
}) {
  const [types] = useState(props.types);
  const [type, setType] = useState(`${types[0]}`);
  return (
    <FormDialog
      form={newKeyForm(KINDS.get(type) as EditableKind)}
      apply={(change, write) => props.live.apply(props.db, change, write)}
      onChange={({ key }, isDone) => props.onChange(key, isDone)}
      onClose={props.onClose}
    >
      <div class="field">
        <label for="new-type">Type</label>
        <select id="new-type" onChange={({ currentTarget }) => setType(currentTarget.value)}>
          <TypeOptions of={types} />
        </select>
      </div>
    </FormDialog>
  );
}
