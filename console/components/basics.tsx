/** The small components that all pages use. */
import type { ComponentChildren as Children } from 'preact';
import { KINDS } from '../data/edits.js';
import { size, timeOfDay } from '../data/format.js';
import { hasCode } from '../data/replies.js';
import { runsOf, runsWithEdges } from '../data/text.js';
import { LATE, linkTo } from './hooks.js';

export type Tone = 'good' | 'warn' | 'bad' | 'plain';

/** A byte string, always as text nodes. @param max - Beyond this many bytes it is cut. */
export function Bytes({ of, max = 300, multiline = false }: BytesProps) {
  if (of === '') return <span class="muted">(empty)</span>;
  const runs = multiline ? runsOf(of.slice(0, max), true) : runsWithEdges(of.slice(0, max));
  return (
    <span class="bytes">
      {runs.map((run, i) => (i % 2 === 0 || run === '' ? run : <span class="escape">{run}</span>))}
      {of.length > max && <span class="muted">… {size(of.length)}</span>}
    </span>
  );
}

interface BytesProps {
  readonly of: string;
  readonly max?: number;
  readonly multiline?: boolean;
}

export function KeyLink({ db, name }: { db: number; name: string }) {
  return (
    <a href={linkTo('keys', db, name)}>
      <Bytes of={name} />
    </a>
  );
}

export function TypeTag({ type }: { type: string }) {
  const label = KINDS.get(type)?.label ?? type;
  return (
    <span class="tag" data-type={label}>
      {label === 'none' ? 'gone' : label}
    </span>
  );
}

export function Badge({ tone, children }: { tone: Tone; children: Children }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Card(props: {
  title: Children;
  note?: Children;
  tools?: Children;
  children: Children;
}) {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{props.title}</h2>
        {props.note && <span class="muted">{props.note}</span>}
        {props.tools && <div class="tools">{props.tools}</div>}
      </div>
      {props.children}
    </section>
  );
}

export function Empty({ title, children }: { title: string; children?: Children }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

interface ProblemProps {
  readonly error: Error | undefined;
  /** When the figures after it were read, if there are any. They are then marked as stale. */
  readonly atMs?: number | undefined;
  /** What the error leaves out, if the rest of the view works. */
  readonly missing?: string;
}

/** An error, if there is one. What ACL forbids is no malfunction, and is shown as a plain fact. */
export function Problem({ atMs, error, missing }: ProblemProps) {
  if (error === undefined) return null;
  const isForbidden = hasCode(error, 'NOPERM');
  const tone = isForbidden ? 'plain' : error === LATE ? 'warn' : 'bad';
  return (
    <p class={`notice ${tone} ${atMs ? 'stale' : ''}`} role="alert">
      {missing && `${missing} are not shown. `}
      {isForbidden && <strong>Not allowed. </strong>}
      {isForbidden ? error.message.replace('NOPERM ', '') : error.message}
      {atMs && <strong> The figures are from {timeOfDay(atMs)}.</strong>}
    </p>
  );
}

/** Says what a view is missing, if anything. */
export function Gap({ text }: { text: string | undefined }) {
  return text ? <p class="notice warn">{text}</p> : null;
}

/**
 * @param columns - Marks may precede a heading. `>` aligns a column of numbers, and `.` hides the heading from the eye.
 *   `~` hides the column in a narrow window: its cells have the class `minor`.
 */
export function Table(props: { label: string; columns: readonly string[]; children: Children }) {
  return (
    <Scroller label={props.label} class="table">
      <table>
        <thead>
          <tr>{props.columns.map(headingOf)}</tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </Scroller>
  );
}

function headingOf(column: string) {
  const [, marks = '', text] = /^([>.~]*)(.*)/.exec(column) ?? [];
  const classOf = (mark: string, name: string) => (marks.includes(mark) ? name : '');
  return (
    <th key={column} class={`${classOf('>', 'number')} ${classOf('~', 'minor')}`}>
      <span class={classOf('.', 'unseen')}>{text}</span>
    </th>
  );
}

/** A region that may scroll, and so must be reachable by keyboard. */
export function Scroller(props: { label: string; class: string; children: Children }) {
  return (
    <section class={props.class} aria-label={props.label} tabIndex={0}>
      {props.children}
    </section>
  );
}

/** A page that scrolls as a whole. It may have no control to focus, so it takes the focus itself. */
export function Page({ title, children }: { title: string; children: Children }) {
  return (
    <main class="page" tabIndex={0}>
      <h1 class="unseen">{title}</h1>
      {children}
    </main>
  );
}

/** A share from 0 to 1, beside a text that states it. */
export function Bar({ share }: { share: number }) {
  return (
    <span class="bar" aria-hidden="true">
      <span style={{ width: `${Math.min(1, share || 0) * 100}%` }} />
    </span>
  );
}

export function Facts({ of }: { of: readonly (readonly [name: string, value: Children])[] }) {
  return (
    <dl class="facts">
      {of.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** @param tabs - The text of each link, by the last part of its address. */
export function Tabs(props: TabsProps) {
  const { base = [], current, label, tabs } = props;
  return (
    <nav class="tabs" aria-label={label}>
      {Object.entries(tabs).map(([id, text]) => (
        <a key={id} href={linkTo(...base, id)} aria-current={id === current ? 'page' : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}

interface TabsProps {
  readonly label: string;
  readonly tabs: Readonly<Record<string, string>>;
  readonly current: string;
  readonly base?: readonly string[];
}

/** One of a few. */
export function Choice<T extends string>(props: {
  of: readonly T[];
  value: T;
  onChange(value: T): void;
}) {
  return (
    <span class="choice">
      {props.of.map((one) => (
        <button
          key={one}
          type="button"
          aria-pressed={one === props.value}
          onClick={() => props.onChange(one)}
        >
          {one}
        </button>
      ))}
    </span>
  );
}
