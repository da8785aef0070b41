/** The error replies of a report, grouped and counted. */
import { useMemo } from 'preact/hooks';
import { Scroller } from '../../components/basics.js';
import { count, counted } from '../../data/format.js';
import type { ErrorGroup, Report, ReportEvent } from '../../data/setup.js';
import { textOf } from '../../data/text.js';
import { occurrencesOf } from './rows.js';

interface ErrorsProps {
  readonly report: Report;
  readonly onReveal: (event: ReportEvent) => void;
}

export function Errors({ onReveal, report }: ErrorsProps) {
  const groups = (isRoutine: boolean) => report.errors.filter((one) => one.isRoutine === isRoutine);
  const total = (isRoutine: boolean) => groups(isRoutine).reduce((sum, one) => sum + one.count, 0);
  const list = (isRoutine: boolean) => (
    <ul>
      {groups(isRoutine).map((group, i) => (
        <Group key={i} {...{ group, onReveal, report }} />
      ))}
    </ul>
  );
  if (report.errors.length === 0) return null;
  return (
    <Scroller label="Error replies" class="errors">
      <h2>{total(false) > 0 ? counted(total(false), 'error reply') : 'No unusual error reply'}</h2>
      {total(false) > 0 && list(false)}
      {total(true) > 0 && (
        <details>
          <summary class="muted">
            {counted(total(true), 'error')} that clients usually handle themselves
          </summary>
          {list(true)}
        </details>
      )}
    </Scroller>
  );
}

function Group({ group, onReveal, report }: ErrorsProps & { readonly group: ErrorGroup }) {
  const [first] = useMemo(() => occurrencesOf(report, group), [group]);
  const [key] = first?.keys ?? [];
  return (
    <li>
      <button type="button" disabled={!first} onClick={() => first && onReveal(first)}>
        <span class="muted">{count(group.count)} ×</span>
        <span class="code">
          {textOf(group.command)} {group.count === 1 && key && textOf(key.slice(0, 80))}{' '}
          {group.origin && <span class="tag">in {group.origin}</span>}{' '}
          <span class="bad">{textOf(group.text)}</span> {!first && '(not in the timeline)'}
        </span>
      </button>
    </li>
  );
}
