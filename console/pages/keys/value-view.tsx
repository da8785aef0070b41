/** A value: text, or a table of elements. */
import { useContext, useState } from 'preact/hooks';
import { positionOfScore } from '../../../protocol/geohash.js';
import { Choice, Empty, Facts, Problem, Table } from '../../components/basics.js';
import { Chart } from '../../components/chart.js';
import {
  Content,
  DateOf,
  LongBytes,
  Meaning,
  Pairs,
  saveFile,
  WorkButton,
} from '../../components/content.js';
import type { Form } from '../../components/form-dialog.js';
import { useLoad } from '../../components/hooks.js';
import { Icon, IconButton } from '../../components/icons.js';
import { isEditable, type KeyKind } from '../../data/edits.js';
import { duration, size } from '../../data/format.js';
import { pairsOf } from '../../data/replies.js';
import type { AllowedActions } from '../../data/rights.js';
import { dateOfId, dateOfValue } from '../../data/streams.js';
import { textOf } from '../../data/text.js';
import type { Row, Value } from '../../data/values.js';
import { addForm, editForm, removeForm } from './forms.js';

interface ValueProps {
  readonly name: string;
  readonly type: string;
  readonly kind: KeyKind;
  readonly value: Value;
  readonly rights: AllowedActions;
  /** Opens a dialog. */
  readonly ask: (form: Form | null) => void;
  /** Reads the whole string or document, or the value of a field. Undefined in a report. */
  readonly whole: ((field?: string) => Promise<string>) | undefined;
}

/** A larger text would make the dialog unusable. */
const MAX_EDITED_BYTES = 4 * 1024 * 1024;

const shortNumber = (value: number) =>
  value.toLocaleString('en', { maximumSignificantDigits: 5, notation: 'compact' });

/** Nothing marks a number as a time, or a sorted set as one of GEOADD, so the user has to say that. */
export function ValueView(props: ValueProps) {
  const { type, value } = props;
  const [meaning, choose] = useState('Numbers');
  const cells = [value.text ?? '', ...value.rows.flatMap((row) => row.cells)];
  const choices = ['Numbers', 'Dates', ...(type === 'zset' ? ['Positions'] : [])];
  return (
    <Meaning.Provider value={meaning}>
      {cells.some((cell) => /^\d{10,19}(\.\d+)?$/.test(cell)) && (
        <div class="value-tools">
          <Choice of={choices} value={meaning} onChange={choose} />
        </div>
      )}
      <PlainValue {...props} />
    </Meaning.Provider>
  );
}

function PlainValue(props: ValueProps) {
  const { ask, kind, name, rights, type, value, whole } = props;
  if (value.text !== null) return <TextView {...props} text={value.text} />;
  if (kind.unit === 'byte') {
    return (
      <Empty title={`This document of ${size(value.length)} is too large to show`}>
        Read parts of it with JSON.GET and a path.
        {whole && (
          <WorkButton work={async () => saveFile(`${name}.json`, await whole())}>
            Save as file
          </WorkButton>
        )}
      </Empty>
    );
  }
  const notes = value.notes.map(([label, text]) => [textOf(label), textOf(text)] as const);
  // The page has tables for the groups of a live stream.
  const hasNotes = notes.length > 0 && !(whole && type === 'stream');
  return (
    <>
      {value.points && (
        <Chart
          title="Value"
          points={value.points}
          series={[['value']]}
          format={shortNumber}
          note={value.points.length < value.length ? 'mean of several samples' : undefined}
          isStored
        />
      )}
      {hasNotes && <Facts of={notes} />}
      {value.rows.length > 0 && <RowsView {...props} />}
      {isEditable(kind) && rights.has('add') && (
        <div class="value-tools">
          <button type="button" onClick={() => ask(addForm(name, type, kind))}>
            <Icon name="plus" /> Add {kind.unit}
          </button>
        </div>
      )}
    </>
  );
}

function TextView({ ask, kind, name, rights, text, value, whole }: ValueProps & { text: string }) {
  const isWhole = value.next === null;
  return (
    <Content bytes={text} name={name} rest={isWhole ? undefined : (whole ?? 'unavailable')}>
      {isEditable(kind) && rights.has('edit') && isWhole && text.length <= MAX_EDITED_BYTES && (
        <button type="button" onClick={() => ask(editForm(name, kind, { cells: [text] }))}>
          <Icon name="edit" /> Edit
        </button>
      )}
      <DateOf value={text} />
      {!isWhole && (
        <span class="muted">
          The first {size(text.length)} of {size(value.length)}.
          {rights.has('edit') && ' Only a fully loaded value can be edited.'}
        </span>
      )}
    </Content>
  );
}

function RowsView(props: ValueProps) {
  const { ask, kind, name, rights, type, value } = props;
  const { rows } = value;
  const hasTtl = rows.some(({ ttlMs = -1 }) => ttlMs >= 0);
  const meaning = useContext(Meaning);
  const isGeo = meaning === 'Positions';
  const hasActions = rights.has('edit') || rights.has('remove');
  const columns = [
    ...(isGeo ? ['Score (lon, lat)', 'Member'] : kind.columns),
    ...(hasTtl ? ['>Expires in'] : []),
    ...(hasActions ? ['.Actions'] : []),
  ];
  const noteOf = ({ cells: [first = ''] }: Row) => {
    if (type === 'stream' || kind.unit === 'sample') return dateOfId(first);
    if (!isGeo) return meaning === 'Dates' ? dateOfValue(first) : '';
    const { latitude, longitude } = positionOfScore(Number(first));
    return `${longitude.toFixed(6)}, ${latitude.toFixed(6)}`;
  };
  return (
    <Table label="Elements" columns={columns}>
      {rows.map((row) => {
        const { cells, hiddenBytes, ttlMs = -1 } = row;
        const what = textOf(
          cells
            .slice(0, type === 'zset' ? 2 : 1)
            .map((cell) => cell.slice(0, 40))
            .join(' '),
        );
        const isSmall = !hiddenBytes && cells.every(({ length }) => length <= MAX_EDITED_BYTES);
        return (
          <tr>
            <Cells {...props} row={row} note={noteOf(row)} />
            {hasTtl && <td class="number">{ttlMs >= 0 && duration(ttlMs)}</td>}
            {isEditable(kind) && hasActions && (
              <td class="actions">
                {rights.has('edit') && isSmall && (
                  <IconButton
                    icon="edit"
                    label={`Edit ${what}`}
                    onClick={() => ask(editForm(name, kind, row))}
                  />
                )}
                {rights.has('remove') && (
                  <IconButton
                    icon="remove"
                    label={`Remove ${what}`}
                    onClick={() => ask(removeForm(name, kind, row))}
                  />
                )}
              </td>
            )}
          </tr>
        );
      })}
    </Table>
  );
}

/** @param note - What the first cell means. */
function Cells({ kind, name, note, row, type, whole }: ValueProps & { row: Row; note: string }) {
  const { cells, hiddenBytes } = row;
  const heads = cells.slice(0, kind.columns.length - 1);
  const rest = cells.slice(heads.length);
  const title = [name, ...heads].map((part) => part.slice(0, 40)).join(' ');
  return (
    <>
      {heads.map((cell, i) => (
        <td class="head">
          <LongBytes of={cell} name={`${title} ${kind.columns[i]}`} />
          {note && <span class="meaning">{note}</span>}
        </td>
      ))}
      <td class="wide">
        {hiddenBytes ? (
          <Hidden key={cells[0]} row={row} name={title} read={whole && (() => whole(cells[0]))} />
        ) : type === 'stream' ? (
          <Pairs of={pairsOf(rest)} name={title} />
        ) : (
          <>
            <LongBytes of={rest[0] ?? ''} name={title} />
            <DateOf value={rest[0] ?? ''} />
          </>
        )}
      </td>
    </>
  );
}

/** A value that was too large to be read with its page. Once opened, it is read again with its row. */
function Hidden(props: { row: Row; name: string; read: (() => Promise<string>) | undefined }) {
  const { name, read, row } = props;
  const [isOpen, setOpen] = useState(false);
  const { value: text, ...status } = useLoad(
    async () => (isOpen ? read?.() : undefined),
    [row, isOpen],
  );
  const bytes = size(row.hiddenBytes ?? 0);
  if (read === undefined) return <span class="muted">{bytes}: too large for the report</span>;
  if (text !== undefined) return <Content bytes={text} name={name} />;
  return (
    <>
      <span class="muted">{bytes} </span>
      <button type="button" class="link" onClick={() => (isOpen ? status.reload() : setOpen(true))}>
        more
      </button>
      <Problem error={status.error} />
    </>
  );
}
