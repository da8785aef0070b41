/** Shows bytes of any length: as text, JSON, hex or decoded, a part at a time, and saves them as a file. */
import { type ComponentChildren as Children, createContext } from 'preact';
import { useContext, useMemo, useState } from 'preact/hooks';
import { decode } from '../data/decoding.js';
import { size } from '../data/format.js';
import { dateOfValue } from '../data/streams.js';
import { arrayOfBytes, hexDump, indentedJson, looksBinary, textOf } from '../data/text.js';
import { Bytes, Choice, Problem, Scroller } from './basics.js';

/** @param bytes - A byte string. The file has a neutral type, so that no browser shows it as a page. */
export function saveFile(name: string, bytes: string): void {
  const link = document.createElement('a');
  const blob = new Blob([arrayOfBytes(bytes)], { type: 'application/octet-stream' });
  link.href = URL.createObjectURL(blob);
  link.download = textOf(name.slice(0, 100)).replace(/[^\p{L}\p{N}.-]+/gu, '_') || 'value';
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** A button for work that takes a while, and may fail. */
export function WorkButton(props: {
  work(): Promise<unknown>;
  class?: string;
  children: Children;
}) {
  const [state, setState] = useState<{ isRunning?: true; error?: Error }>({});
  const run = () => {
    setState({ isRunning: true });
    props.work().then(
      () => setState({}),
      (error) => setState({ error }),
    );
  };
  return (
    <>
      <button type="button" class={props.class} disabled={state.isRunning} onClick={run}>
        {props.children}
      </button>
      <Problem error={state.error} />
    </>
  );
}

/** More than this is drawn on request: a browser takes long to lay out megabytes. */
const FIRST_BYTES = 64 * 1024;
const MAX_JSON_BYTES = 8 * 1024 * 1024;

interface ContentProps {
  readonly bytes: string;
  /** The label of the region, and the name of the file. */
  readonly name: string;
  /** Gets the whole value, if `bytes` are only its start. */
  readonly rest?: (() => Promise<string>) | 'unavailable' | undefined;
  /** Further tools. */
  readonly children?: Children;
}

export function Content({ bytes, children, name, rest }: ContentProps) {
  const isWhole = rest === undefined;
  const views = useMemo(() => viewsOf(bytes, isWhole), [bytes, isWhole]);
  const [chosen, choose] = useState('');
  const [limit, setLimit] = useState(FIRST_BYTES);
  const view = views.all.find(({ label }) => label === chosen) ?? views.fitting;
  // The reader of a value that is not whole has asked for each of its parts.
  const end = isWhole ? limit : bytes.length;
  const shown = useMemo(() => {
    const part = view.bytes.slice(0, end);
    if (view.style === 'hex') return hexDump(part);
    return view.style === 'json' ? <Json bytes={part} /> : <Bytes of={part} max={end} multiline />;
  }, [view, end]);
  const save = async () => saveFile(name, typeof rest === 'function' ? await rest() : bytes);
  return (
    <div class="content">
      <div class="value-tools">
        <Choice of={views.all.map(({ label }) => label)} value={view.label} onChange={choose} />
        {rest !== 'unavailable' && <WorkButton work={save}>Save as file</WorkButton>}
        {children}
      </div>
      {view.problem && <p class="notice warn">{view.problem}</p>}
      <Scroller label={`Value of ${textOf(name.slice(0, 100))}`} class={`text ${view.style}`}>
        <pre>{shown}</pre>
      </Scroller>
      {view.bytes.length > end && (
        <div class="value-tools">
          <button type="button" onClick={() => setLimit(4 * limit)}>
            Show more
          </button>
          <span class="muted">
            The first {size(end)} of {size(view.bytes.length)} are shown.
          </span>
        </div>
      )}
    </div>
  );
}

interface View {
  readonly label: string;
  readonly style: 'text' | 'json' | 'hex';
  readonly bytes: string;
  readonly problem?: string;
}

function viewsOf(bytes: string, isWhole: boolean): { all: View[]; fitting: View } {
  const text: View = { label: 'Text', style: 'text', bytes };
  const hex: View = { label: 'Hex', style: 'hex', bytes };
  const decoded = isWhole ? decode(bytes) : null;
  if (decoded !== null) {
    const { format: label, problem } = decoded;
    const inner =
      label === 'gzip'
        ? plainViewOf(decoded.bytes)
        : { style: 'json' as const, bytes: decoded.bytes };
    const fitting = { ...inner, label, problem };
    return { all: [text, hex, fitting], fitting };
  }
  const json = isWhole ? jsonViewOf(bytes) : null;
  const fitting = json !== null && /^\s*[{[]/.test(bytes) ? json : looksBinary(bytes) ? hex : text;
  return { all: json === null ? [text, hex] : [text, json, hex], fitting };
}

function jsonViewOf(bytes: string): View | null {
  const indented = bytes.length > MAX_JSON_BYTES ? null : indentedJson(bytes);
  return indented === null ? null : { label: 'JSON', style: 'json', bytes: indented };
}

function plainViewOf(bytes: string): Pick<View, 'style' | 'bytes'> {
  return jsonViewOf(bytes) ?? { style: looksBinary(bytes) ? 'hex' : 'text', bytes };
}

/** Above this, an element for each token would make the page slow. */
const MAX_COLOURED_BYTES = 16 * 1024;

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

const SHORT_BYTES = 300;
const PREVIEW_BYTES = 16 * 1024;

/** Bytes in a table: their start, decoded if they can be, and on request all. @param name - As for `Content`. */
export function LongBytes({ name, of }: { of: string; name: string }) {
  const [isOpen, setOpen] = useState(false);
  const decoded = useMemo(() => decode(of, PREVIEW_BYTES), [of]);
  const toggle = (
    <button type="button" class="link" onClick={() => setOpen(!isOpen)}>
      {isOpen ? 'less' : 'more'}
    </button>
  );
  if (isOpen) {
    return (
      <Content bytes={of} name={name}>
        {toggle}
      </Content>
    );
  }
  if (decoded === null) {
    return (
      <>
        <Bytes of={of} max={SHORT_BYTES} /> {of.length > SHORT_BYTES && toggle}
      </>
    );
  }
  const line = decoded.bytes.replace(/\n */g, ' ');
  return (
    <>
      <span class="tag">{decoded.format}</span>{' '}
      {line !== '' && <Bytes of={line.slice(0, SHORT_BYTES)} />}
      {line.length > SHORT_BYTES && <span class="muted">…</span>} {toggle}
    </>
  );
}

/** What the user has asked to see numbers as. */
export const Meaning = createContext('Numbers');

export function DateOf({ value }: { value: string }) {
  const date = useContext(Meaning) === 'Dates' ? dateOfValue(value) : '';
  return date === '' ? null : <span class="date">{date}</span>;
}

/** Fields with their values, as of a stream's entry. */
export function Pairs({ name, of }: { of: readonly (readonly [string, string])[]; name: string }) {
  return (
    <>
      {of.map(([field, value]) => (
        <div class="pair">
          <span>
            <LongBytes of={field} name={`${name} field`} />
          </span>{' '}
          <LongBytes of={value} name={`${name} ${field}`} />
          <DateOf value={value} />
        </div>
      ))}
    </>
  );
}
