/** The keys that the test has read, each with what has happened to it. */
import { Fragment } from 'preact';
import { useState } from 'preact/hooks';
import { Bytes, Scroller } from '../../components/basics.js';
import { count, counted, exactDuration } from '../../data/format.js';
import type { KeyHistory, KeyState, KeyStep } from '../../data/setup.js';
import {
  characterStart,
  type KeyShortener,
  keptAround,
  sharedEnds,
} from '../../data/similar-keys.js';
import { quoted, textOf } from '../../data/text.js';
import { briefRequest, offsetText } from './events.js';
import { linkToEvents } from './rows.js';

const FIRST_PAGE = 10;
const FIRST_OPEN = 3;
const MAX_WORD_BYTES = 48;

const WITHOUT_COMMAND: Partial<Record<KeyStep['kind'], string>> = {
  fieldsExpired: 'removed expired fields',
  evicted: 'evicted it, or gave its slot away',
  emptied: 'removed it',
  expired: 'it expired',
  restarted: 'restarted',
};

interface HistoriesProps {
  readonly histories: readonly KeyHistory[];
  readonly shortener: KeyShortener;
}

export function Histories({ histories, shortener }: HistoriesProps) {
  const [limit, setLimit] = useState(FIRST_PAGE);
  if (histories.length === 0) return null;
  return (
    <Scroller label="Keys that were read" class="histories">
      <h2>Keys that were read, the last read first</h2>
      {histories.slice(0, limit).map((key, i) => (
        <details key={i} open={i < FIRST_OPEN}>
          <summary>
            <Bytes of={shortener.shorten(key.name)} max={200} />
            {key.db !== 0 && ` in database ${key.db}`}
            {key.server && ` of ${key.server}`} was {stateText(key.found, 'missing')}.
            {key.similar.length > 0 && ' Similar: '}
            {key.similar.map((name) => [
              <Difference key={name} name={name} other={key.name} />,
              ' ',
            ])}
          </summary>
          <ol>
            {key.steps.map((step, at) => (
              <Fragment key={at}>
                {Boolean(step.gap) && <li>{counted(step.gap ?? 0, 'step')} not kept</li>}
                <Step {...{ step, shortener }} before={key.steps[at - 1]} />
              </Fragment>
            ))}
          </ol>
          <a href={linkToEvents(key)}>Show its events</a>
        </details>
      ))}
      {histories.length > limit && (
        <button type="button" class="link" onClick={() => setLimit(histories.length)}>
          Show the other keys ({count(histories.length - limit)})
        </button>
      )}
    </Scroller>
  );
}

interface StepProps extends Pick<HistoriesProps, 'shortener'> {
  readonly step: KeyStep;
  readonly before: KeyStep | undefined;
}

function Step({ before, shortener, step }: StepProps) {
  const { atMs, author, deed, found, isLate, kind, left } = step;
  const keys = deed?.words.filter((word) => shortener.has(word)) ?? [];
  const states = [
    found && (!left || before?.author !== author) && `found ${stateText(found)}`,
    left && (deed || left.type !== 'none') && `left ${stateText(left)}`,
  ];
  return (
    <li>
      <span class="muted">{(kind !== 'seeded' || left) && offsetText(atMs)} </span>
      <span>
        {author}
        {isLate && ', after the failure'}{' '}
      </span>
      <span class={deed ? 'code' : ''}>
        {deed
          ? briefRequest({ ...deed, keys }, shortener, MAX_WORD_BYTES).slice(0, 120)
          : (WITHOUT_COMMAND[kind] ?? 'wrote it')}
        {deed?.within && ` (in a ${deed.within})`}{' '}
      </span>
      <span>{states.filter(Boolean).join(', and ')}</span>
    </li>
  );
}

function stateText({ otherDbs, ttlMs, type, value }: KeyState, none = 'nothing'): string {
  if (type === 'none')
    return `${none}${otherDbs ? ` (database ${otherDbs.join(', ')} had it)` : ''}`;
  const what = value === undefined ? `a ${type}` : quoted(value);
  return ttlMs < 0 ? what : `${what} with ${exactDuration(ttlMs)} to live`;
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
