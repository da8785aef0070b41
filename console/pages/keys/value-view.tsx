/** A value: text, or a table of elements. */
import { useMemo, useState } from 'preact/hooks';
import type { Kind } from '../../data/edits.js';
import { duration, size } from '../../data/format.js';
import { pairsOf } from '../../data/replies.js';
import { hexDump, indentedJson, looksBinary, textOf } from '../../data/text.js';
import type { Row, Value } from '../../data/values.js';
import { Bytes, Choice, Empty, Facts, Scroller, Table } from '../../parts/basics.js';
import { Icon, IconButton } from '../../parts/icons.js';
import { addForm, editForm, type KeyForm, removeForm } from './forms.js';

interface ValueProps {
  readonly name: string;
  readonly kind: Kind;
  readonly value: Value;
  /** Opens a dialog. Null where nothing can be changed. */
  readonly ask: ((form: KeyForm | null) => void) | null;
}

export function ValueView(props: ValueProps) {
  const { ask, kind, name, value } = props;
  if (value.text !== null) return <TextView {...props} text={value.text} />;
  if (kind.unit === 'byte') {
    return (
      <Empty title={`This document of ${size(value.length)} is too large to show`}>
        Read parts of it with JSON.GET and a path.
      </Empty>
    );
  }
  const notes = value.notes.map(([label, text]) => [textOf(label), textOf(text)] as const);
  return (
    <>
      {notes.length > 0 && <Facts of={notes} />}
      {value.rows.length > 0 && <RowsView {...props} />}
      {ask && (
        <p class="value-tools">
          <button type="button" onClick={() => ask(addForm(name, kind))}>
            <Icon name="plus" /> Add {kind.unit}
          </button>
        </p>
      )}
    </>
  );
}

type View = 'Text' | 'JSON' | 'Hex';

function TextView({ ask, kind, name, text, value }: ValueProps & { text: string }) {
  const isWhole = value.next === null;
  const json = useMemo(() => (isWhole ? indentedJson(text) : null), [text]);
  const [chosen, setView] = useState<View | null>(null);
  const views: View[] = json === null ? ['Text', 'Hex'] : ['Text', 'JSON', 'Hex'];
  const isBinary = looksBinary(text);
  const fitting = json !== null && /^\s*[{[]/.test(text) ? 'JSON' : isBinary ? 'Hex' : 'Text';
  const view = views.find((one) => one === chosen) ?? fitting;
  const shown = useMemo(() => {
    if (view === 'Hex') return hexDump(text);
    const bytes = view === 'JSON' ? (json ?? text) : text;
    return view === 'JSON' ? (
      <Json bytes={bytes} />
    ) : (
      <Bytes of={bytes} max={bytes.length} multiline />
    );
  }, [text, view]);
  return (
    <>
      <p class="value-tools">
        <Choice<View> of={views} value={view} onChange={setView} />
        {ask && isWhole && (
          <button type="button" onClick={() => ask(editForm(name, kind, { cells: [text] }))}>
            <Icon name="edit" /> Edit
          </button>
        )}
        {!isWhole && (
          <span class="muted">
            The first {size(text.length)} of {size(value.length)}.
            {ask && ' Only a whole value can be edited.'}
          </span>
        )}
      </p>
      <Scroller label="Value" class={`text ${view.toLowerCase()}`}>
        <pre>{shown}</pre>
      </Scroller>
    </>
  );
}

/** Above this, an element for each token would make the page slow. */
const MAX_COLOURED_BYTES = 128 * 1024;

function Json({ bytes }: { bytes: string }) {
  const parts =
    bytes.length > MAX_COLOURED_BYTES ? [bytes] : bytes.split(/("[^"\\]*(?:\\.[^"\\]*)*":?)/);
  return (
    <>
      {parts.map((part, i) => (
        <span class={i % 2 === 0 ? '' : part.endsWith(':') ? 'json-name' : 'json-string'}>
          {textOf(part, true)}
        </span>
      ))}
    </>
  );
}

function RowsView({ ask, kind, name, value: { rows } }: ValueProps) {
  const hasTtl = rows.some(({ ttlMs = -1 }) => ttlMs >= 0);
  const columns = [
    ...kind.columns,
    ...(hasTtl ? ['>Expires in'] : []),
    ...(ask ? ['.Actions'] : []),
  ];
  return (
    <Table label="Elements" columns={columns}>
      {rows.map((row) => {
        const { cells, hiddenBytes, ttlMs = -1 } = row;
        const what = textOf(cells[0]?.slice(0, 40) ?? '');
        return (
          <tr>
            <Cells kind={kind} row={row} />
            {hasTtl && <td class="number">{ttlMs >= 0 && duration(ttlMs)}</td>}
            {ask && (
              <td class="actions">
                {kind.edit && !hiddenBytes && (
                  <IconButton
                    icon="edit"
                    label={`Edit ${what}`}
                    onClick={() => ask(editForm(name, kind, row))}
                  />
                )}
                <IconButton
                  icon="remove"
                  label={`Remove ${what}`}
                  onClick={() => ask(removeForm(name, kind, row))}
                />
              </td>
            )}
          </tr>
        );
      })}
    </Table>
  );
}

function Cells({ kind, row: { cells, hiddenBytes } }: { kind: Kind; row: Row }) {
  const heads = cells.slice(0, kind.columns.length - 1);
  const rest = cells.slice(heads.length);
  const entry = pairsOf(rest).map(([field, value]) => (
    <span class="pair">
      <Bytes of={field} /> <Bytes of={value} />
    </span>
  ));
  return (
    <>
      {heads.map((cell) => (
        <td class="head">
          <Bytes of={cell} />
        </td>
      ))}
      <td class="wide">
        {hiddenBytes ? (
          <span class="muted">{size(hiddenBytes)}: too large to show</span>
        ) : rest.length > 1 ? (
          entry
        ) : (
          <LongBytes of={rest[0] ?? ''} />
        )}
      </td>
    </>
  );
}

const [SHORT_BYTES, LONG_BYTES] = [300, 64 * 1024];

function LongBytes({ of }: { of: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Bytes of={of} max={isOpen ? LONG_BYTES : SHORT_BYTES} multiline={isOpen} />{' '}
      {of.length > SHORT_BYTES && (
        <button type="button" class="link" onClick={() => setOpen(!isOpen)}>
          {isOpen ? 'less' : 'more'}
        </button>
      )}
    </>
  );
}
