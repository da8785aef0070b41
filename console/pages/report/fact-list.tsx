/** What the test has found in the keys that it read. Each entry leads to the events of its key. */
import { useState } from 'preact/hooks';
import { Scroller } from '../../components/basics.js';
import type { Finding, Phrase } from '../../data/findings.js';
import { count } from '../../data/format.js';
import {
  characterStart,
  type KeyShortener,
  keptAround,
  sharedEnds,
} from '../../data/similar-keys.js';
import { textOf } from '../../data/text.js';
import { briefRequest } from './events.js';

const FIRST_PAGE = 10;

interface FactListProps {
  readonly findings: readonly Finding[];
  readonly shortener: KeyShortener;
  readonly onChoose: (finding: Finding) => void;
}

export function FactList({ findings, onChoose, shortener }: FactListProps) {
  const [limit, setLimit] = useState(FIRST_PAGE);
  if (findings.length === 0) return null;
  return (
    <Scroller label="Keys that were read" class="findings">
      <h2>Keys that were read</h2>
      <ul>
        {findings.slice(0, limit).map((finding, i) => (
          <li key={i}>
            <button type="button" onClick={() => onChoose(finding)}>
              <span>
                {finding.labels.map((label) => [
                  <span key={label} class="tag miss">
                    {label}
                  </span>,
                  ' ',
                ])}
                {finding.sentences.map((phrases) => [
                  phrases.map((one) => shown(one, shortener)),
                  ' ',
                ])}
              </span>
            </button>
          </li>
        ))}
      </ul>
      {findings.length > limit && (
        <button type="button" class="link" onClick={() => setLimit(findings.length)}>
          Show the other keys ({count(findings.length - limit)})
        </button>
      )}
    </Scroller>
  );
}

const MAX_WORD_BYTES = 48;
const MAX_COMMAND_LENGTH = 120;

function shown(phrase: Phrase, shortener: KeyShortener) {
  if (typeof phrase === 'string') return textOf(phrase);
  if ('other' in phrase) return <Difference {...phrase} />;
  const keys = phrase.words.filter((word) => shortener.has(word));
  const text = briefRequest({ ...phrase, keys }, shortener, MAX_WORD_BYTES);
  return (
    <span class="code">
      {text.length > MAX_COMMAND_LENGTH ? `${text.slice(0, MAX_COMMAND_LENGTH)}…` : text}
    </span>
  );
}

/** A key, with a mark on what `other` does not have. */
function Difference({ name, other }: { readonly name: string; readonly other: string }) {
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
