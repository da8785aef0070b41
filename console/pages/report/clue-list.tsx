/** The possible causes of a failure. Each leads to its event. */
import { Scroller } from '../../components/basics.js';
import type { ReportEvent } from '../../data/setup.js';
import { characterStart, keptAround, sharedEnds } from '../../data/similar-keys.js';
import { textOf } from '../../data/text.js';
import type { Clue, Phrase } from './clues.js';
import { briefRequest } from './events.js';
import type { KeyHistory } from './key-history.js';

interface ClueListProps {
  readonly clues: readonly Clue[];
  readonly history: KeyHistory;
  readonly onReveal: (event: ReportEvent) => void;
}

export function ClueList({ clues, history, onReveal }: ClueListProps) {
  if (clues.length === 0) return null;
  return (
    <Scroller label="Possible causes" class="clues">
      <h2>Possible causes</h2>
      <ul>
        {clues.map(({ label, phrases, use }, i) => (
          <li key={i}>
            <button type="button" onClick={() => onReveal(use.event)}>
              <span class="tag miss">{label}</span>
              <span>{phrases.map((phrase) => shown(phrase, history))}</span>
            </button>
          </li>
        ))}
      </ul>
    </Scroller>
  );
}

const MAX_WORD_BYTES = 24;
const MAX_COMMAND_LENGTH = 120;

function shown(phrase: Phrase, { shortener }: KeyHistory) {
  if (typeof phrase === 'string') return textOf(phrase);
  if ('other' in phrase) return <Difference {...phrase} />;
  if (phrase.event.kind !== 'command') return null;
  const text = briefRequest(phrase.event, shortener, MAX_WORD_BYTES);
  return (
    <span class="code">
      {text.length > MAX_COMMAND_LENGTH ? `${text.slice(0, MAX_COMMAND_LENGTH)}…` : text}
    </span>
  );
}

/** A key, with a mark on what `other` does not have. */
export function Difference({ name, other }: { readonly name: string; readonly other: string }) {
  const { end, start } = sharedEnds(name, other);
  const [from, to] = [characterStart(name, start), characterStart(name, name.length - end)];
  const [before, own, after] = [name.slice(0, from), name.slice(from, to), name.slice(to)];
  return (
    <span class="code">
      {textOf(keptAround(before, [from - 6]))}
      {own !== '' && <mark>{textOf(keptAround(own, []))}</mark>}
      {textOf(keptAround(after, [6]))}
    </span>
  );
}
