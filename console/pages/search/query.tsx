/** A query on an index, with its hits and its explanation. */
import { useEffect, useRef } from 'preact/hooks';
import { Empty, KeyLink, Problem, Table } from '../../components/basics.js';
import { Pairs } from '../../components/content.js';
import { linkTo, useLoad, useRoute } from '../../components/hooks.js';
import type { ServerNode } from '../../connection/session.js';
import { count, counted } from '../../data/format.js';
import { runQuery } from '../../data/indexes.js';
import { bytesOfText, textOf, wordsOf } from '../../data/text.js';

/** The query is a part of the address, `#search/db/index/query/options/first`, so that going back shows it again. */
export function Query(props: { node: ServerNode; db: number; index: string; revision: number }) {
  const { db, index, node, revision } = props;
  const [page, routeDb, routeIndex, ...asked] = useRoute();
  const isOwn = page === 'search' && Number(routeDb) === db && routeIndex === index;
  const [query, options = '', from] = isOwn ? asked : [];
  const run = async () => {
    if (query === undefined) return undefined;
    const words = wordsOf(options);
    if (words === null) throw new Error('A quote in the options is not closed.');
    const text = bytesOfText(query.trim() || '*');
    return node.values.run(runQuery(index, text, words, from ? Number(from) : undefined), db);
  };
  const { value: answer, ...status } = useLoad(run, [query, options, from, node], undefined, [
    revision,
  ]);
  const ask = (...parts: (string | number)[]) => {
    const link = linkTo('search', db, index, ...parts);
    if (link === linkTo('search', db, index, ...(isOwn ? asked : []))) status.reload();
    else location.replace(link);
  };
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => void (answer && form.current?.scrollIntoView()), [answer === undefined]);
  // The boxes show the query that has run, also after the user has typed another.
  useEffect(() => form.current?.reset(), [query, options, from]);
  const onSubmit = (event: Event) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    ask(`${data.get('query')}`, `${data.get('options')}`);
  };
  const { first = 0, pageSize = 0, total = 0 } = answer ?? {};
  const isPaged = pageSize > 0 && (first > 0 || total > pageSize);
  const turn = (step: number) => ask(query ?? '', options, Math.max(0, first + step));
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
          <input id="query" name="query" defaultValue={query} placeholder="*" {...input} />
        </div>
        <div class="field">
          <label for="options">Options</label>
          <input
            id="options"
            name="options"
            defaultValue={options}
            placeholder="SORTBY field DESC"
            {...input}
          />
        </div>
        <button type="submit" class="primary">
          Search
        </button>
      </form>
      <Problem {...status} />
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
              <button type="button" disabled={first === 0} onClick={() => turn(-pageSize)}>
                Previous
              </button>
              <button
                type="button"
                disabled={first + pageSize >= total}
                onClick={() => turn(pageSize)}
              >
                Next
              </button>
              <span class="muted">
                {answer.hits.length > 0 &&
                  `${count(first + 1)} to ${count(first + answer.hits.length)}`}
              </span>
            </div>
          )}
        </>
      )}
    </>
  );
}
