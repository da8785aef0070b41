/** The command line at the bottom of every page. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Node, Session } from '../connection/session.js';
import { Terminal } from '../connection/terminal.js';
import { lookUp, readCommandDoc, readCommandNames } from '../data/command-docs.js';
import { passwordsIn } from '../data/passwords.js';
import { wordsOf } from '../data/text.js';
import { Scroller } from './basics.js';
import { useLoad, useRedraw } from './hooks.js';
import { IconButton } from './icons.js';

export function CommandLine({ node, session }: { node: Node; session: Session }) {
  const redraw = useRedraw(16);
  const terminal = useMemo(() => new Terminal(session, redraw), [session]);
  const [isOpen, setOpen] = useState(false);
  useEffect(() => () => terminal.stop(), [terminal, node]);
  const run = (line: string) => {
    const words = wordsOf(line);
    setOpen(true);
    if (words === null) terminal.print('error', 'A quote is not closed.');
    else if (line.trim().toLowerCase() === 'clear') terminal.lines = [];
    else terminal.run(node, words);
  };
  const stop = () => {
    terminal.stop();
    terminal.print('note', 'Stopped. The next command has a new connection.');
  };
  return (
    <footer class="command-line">
      {isOpen && terminal.lines.length > 0 && <Output terminal={terminal} />}
      <Prompt node={node} db={terminal.db} onRun={run} onEscape={() => setOpen(false)}>
        {(terminal.isWaiting || terminal.isStreaming) && (
          <button type="button" class={terminal.isStreaming ? '' : 'late'} onClick={stop}>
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

function Output({ terminal: { lines } }: { terminal: Terminal }) {
  const log = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => log.current?.parentElement?.scrollTo(0, log.current.scrollHeight), [lines]);
  return (
    <Scroller label="Output of commands" class="output">
      <div role="log" ref={log}>
        {lines.map(({ id, kind, text }) => (
          <pre key={id} class={kind}>
            {text}
          </pre>
        ))}
      </div>
    </Scroller>
  );
}

interface PromptProps {
  readonly node: Node;
  readonly db: number;
  readonly onRun: (line: string) => void;
  readonly onEscape: () => void;
  readonly children: ComponentChildren;
}

function Prompt({ children, db, node, onEscape, onRun }: PromptProps) {
  const [line, setLine] = useState('');
  const [wasUsed, setUsed] = useState(false);
  const history = useMemo(() => new History(), []);
  const input = useRef<HTMLInputElement>(null);
  useFocusKey(input);
  // Without the right to COMMAND LIST, there is only no completion.
  const readNames = async () =>
    wasUsed ? readCommandNames(await node.main.call('COMMAND', 'LIST')) : [];
  const { begun, named } = lookUp(useLoad(readNames, [node, wasUsed]).value ?? [], line);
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
    history.add(typed);
    onRun(typed);
    setLine('');
  };
  return (
    <form onSubmit={onSubmit}>
      {named === undefined ? <Names begun={begun} /> : <Syntax node={node} name={named} />}
      <div class="prompt">
        <span aria-hidden="true">{db === 0 ? '›' : `[${db}] ›`}</span>
        <input
          ref={input}
          type="text"
          aria-label="Command"
          placeholder="Run a command. Press ` to get here."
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
function Syntax({ name, node }: { name: string; node: Node }) {
  const read = () => node.main.call('COMMAND', 'DOCS', name.replace(' ', '|')).then(readCommandDoc);
  const { value } = useLoad(read, [node, name]);
  return (
    <p class="hint">
      <code>
        <strong>{name}</strong> {value?.syntax}
      </code>
      <span class="muted">{value?.summary}</span>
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

/** What all these names begin with. Where that adds nothing, Tab moves the focus as usual. */
function completionOf(line: string, begun: readonly string[]): string {
  const names = begun.map((name) => `${name} `);
  let common = names[0] ?? '';
  while (!names.every((name) => name.startsWith(common))) common = common.slice(0, -1);
  return common.length > line.length ? common : line;
}

/** The lines that were run, but none with a password. */
class History {
  private readonly lines: string[] = [];
  private at = 0;
  private draft = '';

  add(line: string): void {
    const words = wordsOf(line) ?? [];
    if (passwordsIn(words).length === 0 && line !== this.lines.at(-1)) this.lines.push(line);
    this.at = this.lines.length;
  }

  move(step: number, current: string): string {
    if (this.at === this.lines.length) this.draft = current;
    this.at = Math.max(0, Math.min(this.lines.length, this.at + step));
    return this.lines[this.at] ?? this.draft;
  }
}
