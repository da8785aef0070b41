/** A query on an index, with its hits and its explanation. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { Empty, KeyLink, Problem, Table } from '../../components/basics.js';
import { Pairs } from '../../components/content.js';
import { useLoad } from '../../components/hooks.js';
import type { ServerNode } from '../../connection/session.js';
import { count, counted } from '../../data/format.js';
import { hasLimit, PAGE_HITS, runQuery } from '../../data/indexes.js';
import { bytesOfText, textOf, wordsOf } from '../../data/text.js';

interface Asked {
  readonly query: string;
  /** Null when a quote is not closed. */
  readonly options: readonly string[] | null;
  readonly first: number;
}

export function Query(props: { node: ServerNode; db: number; index: string; revision: number }) {
  const { db, index, node, revision } = props;
  const [asked, ask] = useState<Asked | null>(null);
  const run = async () => {
    if (asked === null) return undefined;
    if (asked.options === null) throw new Error('A quote in the options is not closed.');
    return node.values.run(runQuery(index, asked.query, asked.options, asked.first), db);
  };
  const { error, value: answer } = useLoad(run, [asked, node], undefined, [revision]);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => void (answer && form.current?.scrollIntoView()), [answer === undefined]);
  const onSubmit = (event: Event) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    const query = bytesOfText(`${data.get('query')}`.trim() || '*');
    ask({ query, options: wordsOf(`${data.get('options')}`), first: 0 });
  };
  const first = asked?.first ?? 0;
  const isPaged = !hasLimit(asked?.options ?? []) && (answer?.total ?? 0) > PAGE_HITS;
  const turn = (step: number) => asked && ask({ ...asked, first: first + step });
  const input = {
    type: 'text',
    spellcheck: false,
    autocomplete: 'off',
    autocapitalize: 'off',
  } as const;
  return (
    <>
      <form class="query" ref={form} onSubmit={onSubmit}>
        <div class="field">
          <label for="query">Query</label>
          <input id="query" name="query" placeholder="*" {...input} />
        </div>
        <div class="field">
          <label for="options">Options</label>
          <input id="options" name="options" placeholder="SORTBY field DESC" {...input} />
        </div>
        <button type="submit" class="primary">
          Search
        </button>
      </form>
      <Problem error={error} />
      {answer && (
        <>
          <h3>Explanation</h3>
          <pre class="block">{textOf(answer.explanation, true)}</pre>
          {answer.total === 0 ? (
            <Empty title="No document matches" />
          ) : (
            <h3>{counted(answer.total, 'hit')}</h3>
          )}
          {answer.hits.length > 0 && (
            <Table label="Hits" columns={['Key', 'Content']}>
              {answer.hits.map(({ fields, key }) => (
                <tr key={key}>
                  <td class="head">
                    <KeyLink db={db} name={key} />
                  </td>
                  <td class="wide">
                    <Pairs of={fields} name={key} />
                  </td>
                </tr>
              ))}
            </Table>
          )}
          {isPaged && (
            <div class="value-tools">
              <button type="button" disabled={first === 0} onClick={() => turn(-PAGE_HITS)}>
                Previous
              </button>
              <button
                type="button"
                disabled={first + PAGE_HITS >= answer.total}
                onClick={() => turn(PAGE_HITS)}
              >
                Next
              </button>
              <span class="muted">
                {count(first + 1)} to {count(first + answer.hits.length)}
              </span>
            </div>
          )}
        </>
      )}
    </>
  );
}
