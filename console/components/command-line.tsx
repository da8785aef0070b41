/** The command line at the bottom of every page. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { passwordsIn } from '../../protocol/passwords.js';
import type { ServerNode, Session } from '../connection/session.js';
import type { TabStore } from '../connection/tab-store.js';
import type { Terminal } from '../connection/terminal.js';
import { lookUp, readCommandDoc, readCommandNames } from '../data/command-docs.js';
import { Limits, replyText } from '../data/format.js';
import { bytesOfText, stringOfBytes, wordsOf } from '../data/text.js';
import { Scroller } from './basics.js';
import { saveFile } from './content.js';
import { useLoad } from './hooks.js';
import { IconButton } from './icons.js';
import { Question } from './question.js';

export function CommandLine(props: { session: Session; terminal: Terminal; store: TabStore }) {
  const { session, store, terminal } = props;
  const { isCutOff, isStreaming, node, question, queued, running } = terminal;
  const [isOpen, setOpen] = useState(false);
  const history = useMemo(() => new History(store), []);
  // A lost connection is reported also while the output is hidden.
  const last = terminal.lines.at(-1);
  useEffect(() => setOpen((was) => was || last?.kind === 'error'), [last]);
  const run = (line: string) => {
    const words = wordsOf(line);
    setOpen(true);
    if (terminal.question !== null && /^(y|yes|n|no)$/i.test(line.trim())) {
      return terminal.answer(/y/i.test(line));
    }
    history.add(line);
    if (words === null) terminal.print('error', 'A quote is not closed.');
    else if (line.trim().toLowerCase() === 'clear') terminal.lines = [];
    else terminal.run(words);
  };
  const onEscape = () => (terminal.question === null ? setOpen(false) : terminal.answer(false));
  const state = isCutOff ? ' (interrupted)' : queued === null ? '' : ' (MULTI)';
  const db = session.mode === 'sentinel' ? '' : ` db${terminal.nextDb}`;
  const place = session.addressOf(node) + db + state;
  return (
    <footer class="command-line">
      {isOpen && terminal.lines.length > 0 && <Output terminal={terminal} />}
      {question && <Question session={session} terminal={terminal} words={question} />}
      <Prompt {...{ history, node, onEscape, place }} onRun={run}>
        {(running !== null || isStreaming) && (
          <button
            type="button"
            class={isStreaming ? '' : 'late'}
            onClick={() => terminal.interrupt('note', 'Stopped.')}
          >
            Stop
          </button>
        )}
        {terminal.lines.length > 0 && (
          <IconButton
            icon={isOpen ? 'close' : 'chevron'}
            label={isOpen ? 'Hide the output' : 'Show the output'}
            onClick={() => setOpen(!isOpen)}
          />
        )}
      </Prompt>
    </footer>
  );
}

/** A string is saved as its bytes, and any other reply as its text. */
function saveReply({ value }: NonNullable<Terminal['cutReply']>): void {
  const none = Object.assign(new Limits(), { bytes: Infinity, elements: Infinity });
  if (ArrayBuffer.isView(value)) saveFile('reply', stringOfBytes(value));
  else saveFile('reply.txt', bytesOfText(replyText(value, none)));
}

function Output({ terminal: { cutReply, lines } }: { terminal: Terminal }) {
  const log = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => log.current?.parentElement?.scrollTo(0, log.current.scrollHeight), [lines]);
  return (
    <Scroller label="Command output" class="output">
      <div role="log" ref={log}>
        {lines.map(({ id, kind, text }) => (
          <pre key={id} class={kind}>
            {text}
            {id === cutReply?.id && (
              <button type="button" class="link" onClick={() => saveReply(cutReply)}>
                Save the whole reply
              </button>
            )}
          </pre>
        ))}
      </div>
    </Scroller>
  );
}

interface PromptProps {
  readonly node: ServerNode;
  /** The node, the database and the state of a transaction. */
  readonly place: string;
  readonly history: History;
  readonly onRun: (line: string) => void;
  readonly onEscape: () => void;
  readonly children: ComponentChildren;
}

function Prompt({ children, history, node, onEscape, onRun, place }: PromptProps) {
  const [line, setLine] = useState('');
  const [wasUsed, setUsed] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  useFocusKey(input);
  const readNames = async () =>
    wasUsed ? readCommandNames(await node.main.call('COMMAND', 'LIST')) : [];
  const names = useLoad(readNames, [node, node.login, wasUsed]);
  const { begun, named } = lookUp(names.value ?? [], line);
  const onKeyDown = (event: KeyboardEvent) => {
    const completed = event.key === 'Tab' && !event.shiftKey ? completionOf(line, begun) : line;
    if (event.key === 'ArrowUp' || event.key === 'ArrowDown') {
      setLine(history.move(event.key === 'ArrowUp' ? -1 : 1, line));
    } else if (event.key === 'Escape') onEscape();
    else if (completed !== line) setLine(completed);
    else return;
    event.preventDefault();
  };
  const onSubmit = (event: Event) => {
    event.preventDefault();
    const typed = input.current?.value ?? '';
    if (typed.trim() === '') return;
    onRun(typed);
    setLine('');
  };
  return (
    <form onSubmit={onSubmit}>
      {names.error && line !== '' && <p class="hint muted">No completion: {names.error.message}</p>}
      {named === undefined ? <Names begun={begun} /> : <Syntax node={node} name={named} />}
      <div class="prompt">
        <span id="place">{place} ›</span>
        <input
          ref={input}
          type="text"
          aria-label="Command"
          aria-describedby="place"
          placeholder="Run a command. Press ` to focus."
          value={line}
          spellcheck={false}
          autocomplete="off"
          autocapitalize="off"
          onFocus={() => setUsed(true)}
          onInput={({ currentTarget }) => setLine(currentTarget.value)}
          onKeyDown={onKeyDown}
        />
        {children}
      </div>
    </form>
  );
}

function useFocusKey(input: { readonly current: HTMLInputElement | null }): void {
  useEffect(() => {
    const focus = (event: KeyboardEvent) => {
      if (event.key !== '`' || (event.target as Element).closest('input, textarea, dialog')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);
}

/** The docs of all commands at once would hold up the server for some ten milliseconds. */
function Syntax({ name, node }: { name: string; node: ServerNode }) {
  const read = () => node.main.call('COMMAND', 'DOCS', name.replace(' ', '|')).then(readCommandDoc);
  const { error, value } = useLoad(read, [node, name]);
  return (
    <p class="hint">
      <code tabIndex={0}>
        <strong>{name}</strong> {value?.syntax}
      </code>
      <span class="muted">{error?.message ?? value?.summary}</span>
    </p>
  );
}

function Names({ begun }: { begun: readonly string[] }) {
  if (begun.length === 0) return null;
  return (
    <p class="hint">
      <code>
        {begun.slice(0, 12).map((name) => (
          <span key={name}>{name} </span>
        ))}
      </code>
      <span class="muted">Tab completes</span>
    </p>
  );
}

/** The common prefix of the names. Where it adds nothing to the line, Tab moves the focus as usual. */
function completionOf(line: string, begun: readonly string[]): string {
  const names = begun.map((name) => `${name} `);
  let common = names[0] ?? '';
  while (!names.every((name) => name.startsWith(common))) common = common.slice(0, -1);
  return common.length > line.length ? common : line;
}

const MAX_KEPT_LINES = 200;
const MAX_KEPT_LENGTH = 10_000;

/** The lines that were run, but none with a password. The last ones outlast a reload. */
class History {
  private readonly store: TabStore;
  private readonly lines: string[];
  private at: number;
  private draft = '';

  constructor(store: TabStore) {
    this.store = store;
    this.lines = [...(store.kept.history ?? [])];
    this.at = this.lines.length;
  }

  add(line: string): void {
    const words = wordsOf(line) ?? line.split(/[\s"']+/).filter(Boolean);
    if (passwordsIn(words).length === 0 && line !== this.lines.at(-1)) this.lines.push(line);
    this.at = this.lines.length;
    const short = this.lines.filter(({ length }) => length <= MAX_KEPT_LENGTH);
    this.store.update({ history: short.slice(-MAX_KEPT_LINES) });
  }

  move(step: number, current: string): string {
    if (this.at === this.lines.length) this.draft = current;
    this.at = Math.max(0, Math.min(this.lines.length, this.at + step));
    return this.lines[this.at] ?? this.draft;
  }
}
