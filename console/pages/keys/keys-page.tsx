/** The Keys page: the tree beside the selected key. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { KeySource } from '../../connection/key-source.js';
import { type Change, KINDS, type Kind } from '../../data/edits.js';
import { count, counted } from '../../data/format.js';
import { bytesOfText } from '../../data/text.js';
import { Bar, Empty, Problem } from '../../parts/basics.js';
import { FormDialog } from '../../parts/form-dialog.js';
import { linkTo } from '../../parts/hooks.js';
import { IconButton } from '../../parts/icons.js';
import { newKeyForm } from './forms.js';
import { KeyView } from './key-view.js';
import { Tree } from './tree.js';
import { type Scan, useScan } from './use-scan.js';

/** @param route - The database and the selected key. */
export function KeysPage({ route, source }: { route: readonly string[]; source: KeySource }) {
  const [db, selected] = [Number(route[0]) || 0, route[1]];
  const [filter, setFilter] = useState({ match: '*', type: '' });
  const [round, setRound] = useState(0);
  const [isCreating, setCreating] = useState(false);
  const scan = useScan(source, { db, ...filter }, round);
  const opened = useMemo(() => new Map<string, boolean>(), [db]);
  const show = (name: string) => {
    setRound(round + 1);
    location.hash = linkTo('keys', db, name);
  };
  const onGone = (newName?: string) => {
    if (newName !== undefined) return show(newName);
    scan.root.remove(selected ?? '');
    location.hash = linkTo('keys', db);
  };
  const create = (change: Change) => source.apply?.(db, change).then(() => show(change.key));
  return (
    <main class={`split ${selected === undefined ? '' : 'has-detail'}`}>
      <h1 class="unseen">Keys</h1>
      <div class="list">
        <Filters scan={scan} onChange={(change) => setFilter((old) => ({ ...old, ...change }))} />
        <div class="status">
          <ScanStatus scan={scan} />
          {source.apply && (
            <span class="tools">
              <IconButton icon="reload" label="Scan again" onClick={() => setRound(round + 1)} />
              <IconButton icon="plus" label="New key" onClick={() => setCreating(true)} />
            </span>
          )}
        </div>
        <Problem error={scan.error} />
        {scan.databases?.gap && <p class="notice warn">{scan.databases.gap}</p>}
        {scan.root.count > 0 && (
          <Tree source={source} scan={scan} selected={selected} opened={opened} />
        )}
        {scan.root.count === 0 && scan.state === 'done' && (
          <NoKeys scan={scan} onCreate={source.apply && (() => setCreating(true))} />
        )}
      </div>
      <div class="detail">
        {selected === undefined ? (
          <Empty title="No key selected">Choose one in the tree to see its value.</Empty>
        ) : (
          <KeyView
            key={`${db} ${selected}`}
            source={source}
            db={db}
            name={selected}
            onGone={onGone}
          />
        )}
      </div>
      {isCreating && <NewKey create={create} onClose={() => setCreating(false)} />}
    </main>
  );
}

function NoKeys({
  onCreate,
  scan: { databases, query },
}: {
  scan: Scan;
  onCreate: (() => void) | undefined;
}) {
  if (databases?.gap) return <Empty title="No key was found" />;
  if (query.match !== '*' || query.type !== '') return <Empty title="No key matches" />;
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

const TYPING_PAUSE_MS = 250;

function Filters(props: { scan: Scan; onChange(change: { match?: string; type?: string }): void }) {
  const { onChange, scan } = props;
  const [text, setText] = useState('');
  useEffect(() => {
    const glob = text === '' ? '*' : /[*?[\\]/.test(text) ? text : `*${text}*`;
    const timer = setTimeout(() => onChange({ match: bytesOfText(glob) }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const databases = [...new Set([scan.query.db, ...(scan.databases?.sizes.keys() ?? [])])];
  return (
    <div class="filters">
      <select
        aria-label="Database"
        value={scan.query.db}
        onChange={({ currentTarget }) => location.assign(linkTo('keys', currentTarget.value))}
      >
        {databases
          .sort((a, b) => a - b)
          .map((db) => (
            <option key={db} value={db}>
              db{db}
            </option>
          ))}
      </select>
      <input
        type="search"
        aria-label="Filter keys"
        placeholder="Text, or user:*"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <select
        aria-label="Type"
        onChange={({ currentTarget }) => onChange({ type: currentTarget.value })}
      >
        <option value="">All types</option>
        <TypeOptions />
      </select>
    </div>
  );
}

function TypeOptions() {
  return (
    <>
      {[...KINDS].map(([type, { label }]) => (
        <option key={type} value={type}>
          {label}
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
  const isFiltered = query.match !== '*' || query.type !== '';
  const found = counted(root.count, 'key') + (isFiltered && total > 0 ? ` of ${count(total)}` : '');
  return <output>{state === 'done' ? found : `Stopped after ${progress}`}</output>;
}

function NewKey(props: { create(change: Change): Promise<void> | undefined; onClose(): void }) {
  const [type, setType] = useState('string');
  const run = async (change: Change) => props.create(change);
  return (
    <FormDialog form={{ ...newKeyForm(KINDS.get(type) as Kind), run }} onClose={props.onClose}>
      <div class="field">
        <label for="new-type">Type</label>
        <select id="new-type" onChange={({ currentTarget }) => setType(currentTarget.value)}>
          <TypeOptions />
        </select>
      </div>
    </FormDialog>
  );
}
