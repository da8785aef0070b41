/** The tree of keys. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Bytes, Problem, TypeTag } from '../../components/basics.js';
import { linkTo, moveFocus, useRedraw } from '../../components/hooks.js';
import { Icon } from '../../components/icons.js';
import type { KeySource } from '../../connection/key-source.js';
import { count, counted } from '../../data/format.js';
import { type Folder, type TreeRow, treeRows } from '../../data/key-tree.js';
import type { Scan } from './use-scan.js';

/** Up to this many keys, all folders are open at first. */
const FEW_KEYS = 40;

interface TreeProps {
  readonly source: KeySource;
  readonly scan: Scan;
  readonly selected: string | undefined;
  /** The folders that the user has opened or closed, by prefix. It outlasts a scan. */
  readonly opened: Map<string, boolean>;
}

type Box = { readonly current: HTMLElement | null };

const idOf = ({ kind, name }: Pick<TreeRow, 'kind' | 'name'>) => `${kind} ${name}`;

export function Tree({ opened, scan, selected, source }: TreeProps) {
  const { query, root } = scan;
  const redraw = useRedraw();
  const box = useRef<HTMLDivElement>(null);
  const [focused, setFocused] = useState('');
  useRevealed(selected, opened, box);
  const rows = treeRows(root, ({ prefix }: Folder) => opened.get(prefix) ?? root.count <= FEW_KEYS);
  const { error, types } = useVisibleTypes(source, scan, rows, box);
  const tabStop = rows.find((row) => idOf(row) === focused) ?? rows[0];
  const activate = (row: TreeRow) => {
    if (row.kind === 'key') location.hash = linkTo('keys', query.db, row.name);
    else if (row.kind === 'more') scan.showMore(row.folder);
    else opened.set(row.name, !row.isOpen);
    redraw();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const items = [...(box.current?.children ?? [])] as HTMLElement[];
    const at = items.indexOf(event.target as HTMLElement);
    const row = rows[at];
    const toggles =
      row?.kind === 'folder' && event.key === (row.isOpen ? 'ArrowLeft' : 'ArrowRight');
    if (toggles) activate(row);
    else if (event.key !== 'ArrowLeft') moveFocus(event, 'button');
    else items[rows.findLastIndex((one, i) => i < at && one.depth < (row?.depth ?? 0))]?.focus();
  };
  return (
    <>
      <Problem error={error} missing="Some types" />
      <div
        class="tree"
        role="tree"
        aria-label="Keys"
        ref={box}
        onKeyDown={onKeyDown}
        onScroll={redraw}
      >
        {rows.map((row) => (
          <button
            key={idOf(row)}
            type="button"
            role="treeitem"
            aria-level={row.depth + 1}
            aria-expanded={row.kind === 'folder' ? row.isOpen : undefined}
            aria-selected={row.kind === 'key' && row.name === selected}
            tabIndex={row === tabStop ? 0 : -1}
            style={{ '--depth': row.depth }}
            onFocus={() => setFocused(idOf(row))}
            onClick={() => activate(row)}
          >
            <RowContent row={row} type={types.get(row.name)} isRunning={scan.state === 'running'} />
          </button>
        ))}
      </div>
    </>
  );
}

/** Opens the folders of the selected key, and scrolls to it once the scan has found it. */
function useRevealed(selected: string | undefined, opened: TreeProps['opened'], box: Box): void {
  useMemo(() => {
    for (const { index } of selected?.matchAll(/:/g) ?? []) {
      opened.set(selected?.slice(0, index + 1) ?? '', true);
    }
  }, [selected, opened]);
  const state = useMemo(() => ({ isRevealed: false }), [selected]);
  useEffect(() => {
    const row = state.isRevealed ? null : box.current?.querySelector('[aria-selected=true]');
    row?.scrollIntoView({ block: 'nearest' });
    state.isRevealed ||= Boolean(row);
  });
}

function RowContent(props: { row: TreeRow; type: string | null | undefined; isRunning: boolean }) {
  const { folder, kind, label } = props.row;
  if (kind === 'more') {
    const more = counted(folder.hidden, 'more key');
    return <span class="label more">{props.isRunning ? more : `${more}: show more`}</span>;
  }
  return (
    <>
      {kind === 'folder' && <Icon name="chevron" />}
      <span class={`label ${kind}`}>
        <Bytes of={label} max={200} />
      </span>
      {kind === 'folder' && <span class="muted">{count(folder.count)}</span>}
      {kind === 'key' && props.type === null && <span class="muted">no access</span>}
      {kind === 'key' && props.type && <TypeTag type={props.type} />}
    </>
  );
}

/** Asks only for the keys in view, because TYPE counts as a hit. */
function useVisibleTypes(source: KeySource, scan: Scan, rows: readonly TreeRow[], box: Box) {
  const redraw = useRedraw();
  const state = useMemo(
    () => ({
      types: new Map<string, string | null | undefined>(),
      error: undefined as Error | undefined,
    }),
    [scan],
  );
  const { types } = state;
  useEffect(() => {
    const { clientHeight = 0, firstElementChild, scrollTop = 0 } = box.current ?? {};
    const rowHeight = firstElementChild?.clientHeight || Number.POSITIVE_INFINITY;
    const visible = rows.slice(scrollTop / rowHeight, (scrollTop + clientHeight) / rowHeight + 1);
    const keys = visible.flatMap(({ kind, name }) =>
      kind === 'key' && !types.has(name) ? [name] : [],
    );
    if (keys.length === 0) return;
    for (const key of keys) types.set(key, undefined);
    const learn = (found: readonly (string | null)[]) => {
      for (const [i, key] of keys.entries()) types.set(key, found[i]);
      redraw();
    };
    source.types(scan.query.db, keys).then(learn, (error) => {
      state.error = error;
      redraw();
    });
  });
  return state;
}
