/** The Search page: the indexes of a database beside one of them. */

import {
  Badge,
  Bytes,
  Empty,
  Facts,
  Page,
  Problem,
  Scroller,
  Table,
} from '../../components/basics.js';
import { DatabaseChoice } from '../../components/database-choice.js';
import { linkTo, useLoad } from '../../components/hooks.js';
import { Icon, IconButton } from '../../components/icons.js';
import type { LiveKeys } from '../../connection/live-keys.js';
import type { ServerNode } from '../../connection/session.js';
import { count, percent, size } from '../../data/format.js';
import { type Index, readIndex, readIndexNames } from '../../data/indexes.js';
import { isUnknownCommand } from '../../data/replies.js';
import { textOf } from '../../data/text.js';
import { Query } from './query.js';

interface SearchProps {
  readonly node: ServerNode;
  readonly keys: LiveKeys;
  readonly isCluster: boolean;
  readonly db: number;
  readonly selected: string | undefined;
  /** Changes when the data may have changed. */
  readonly revision: number;
}

const POLL_MS = 3000;

export function SearchPage({ db, isCluster, keys, node, revision, selected }: SearchProps) {
  // Each attempt would count as an error of the server, so the page does not poll without the module.
  const names = useLoad(() => node.values.run(readIndexNames(), db), [node, db], undefined, [
    revision,
  ]);
  const databases = useLoad(() => keys.databases(), [], undefined, [revision]);
  const name = selected ?? names.value?.[0];
  if (isUnknownCommand(names.error)) {
    return (
      <Page title="Search">
        <Empty title="This server has no search module">
          Start it with --bundle, or with loadmodule search.
        </Empty>
      </Page>
    );
  }
  return (
    <main class={`split ${selected === undefined ? '' : 'has-detail'}`}>
      <h1 class="unseen">Search</h1>
      <div class="list">
        <div class="filters">
          <DatabaseChoice page="search" db={db} others={databases.value?.sizes.keys() ?? []} />
          {names.value && (
            <output class="muted">
              {names.value.length === 1 ? '1 index' : `${count(names.value.length)} indexes`}
            </output>
          )}
          <span class="tools">
            <IconButton icon="reload" label="Reload the indexes" onClick={names.reload} />
          </span>
        </div>
        <Problem error={names.error ?? databases.error} />
        {names.value?.length === 0 && (
          <Empty title="This database has no index">
            Run FT.CREATE in the command line to create one.
          </Empty>
        )}
        <nav class="indexes" aria-label="Indexes">
          {names.value?.map((one) => (
            <a
              key={one}
              href={linkTo('search', db, one)}
              aria-current={one === name ? 'page' : undefined}
            >
              <Bytes of={one} max={200} />
            </a>
          ))}
        </nav>
      </div>
      <Scroller label="Selected index" class="detail">
        {name !== undefined && (
          <IndexView key={`${db} ${name}`} {...{ db, isCluster, name, node, revision }} />
        )}
      </Scroller>
    </main>
  );
}

function IndexView(props: Omit<SearchProps, 'keys' | 'selected'> & { name: string }) {
  const { db, isCluster, name, node, revision } = props;
  const read = () => node.values.run(readIndex(name, isCluster), db);
  const { value: index, ...status } = useLoad(read, [node], POLL_MS, [revision]);
  return (
    <div class="key-view">
      <div class="key-head">
        <a class="back" href={linkTo('search', db)} aria-label="Back to the indexes">
          <Icon name="back" />
        </a>
        <h2>
          <Bytes of={name} max={1000} />
        </h2>
        {index?.backfill === null && !status.error && <Badge tone="good">ready</Badge>}
        {typeof index?.backfill === 'number' && (
          <Badge tone="warn">indexing, {percent(index.backfill)}</Badge>
        )}
      </div>
      <Problem {...status} />
      {index && (
        <>
          <Definition index={index} />
          <Query node={node} db={db} index={name} revision={revision} />
        </>
      )}
    </div>
  );
}

function Definition({ index }: { index: Index }) {
  const { bytes, documents, failures, fields, isLocal, isPartial, keyType, prefixes } = index;
  const here = isPartial ? ' on this node' : '';
  return (
    <>
      <Facts
        of={[
          [`Documents${here}`, count(documents)],
          [`Failures${here}`, <span class={failures > 0 ? 'warn' : ''}>{count(failures)}</span>],
          [isLocal ? 'Memory on this node' : 'Memory', size(bytes)],
          ['Type', keyType],
          ['Prefixes', prefixes.map((prefix) => textOf(prefix)).join(', ') || 'all keys'],
        ]}
      />
      {failures > 0 && (
        <p class="muted">
          A failure is a value that did not fit the type of its field when it was indexed. Queries
          on that field do not find its key.
        </p>
      )}
      <h3>Fields</h3>
      <Table label="Fields" columns={['Name', 'Type', 'Options', '~>Memory']}>
        {fields.map(({ bytes, identifier, name, options, type }) => (
          <tr key={name}>
            <td class="head">
              <Bytes of={name} />
              {identifier !== name && <span class="meaning">{textOf(identifier)}</span>}
            </td>
            <td>
              <span class="tag">{type}</span>
            </td>
            <td class="wide muted">{textOf(options.join(' \xc2\xb7 '))}</td>
            <td class="number minor">{size(bytes)}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}
