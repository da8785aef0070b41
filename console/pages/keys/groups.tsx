/** The consumer groups of a stream, and the consumers and pending entries of one of them. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { Bytes, Problem, Table } from '../../components/basics.js';
import { Pairs } from '../../components/content.js';
import { useLoad } from '../../components/hooks.js';
import type { LiveSource } from '../../connection/key-source.js';
import { count, counted, duration } from '../../data/format.js';
import { pairsOf } from '../../data/replies.js';
import { dateOfId, type GroupInfo, readEntry, readGroup, readGroups } from '../../data/streams.js';

interface GroupsProps {
  readonly live: LiveSource;
  readonly db: number;
  /** The stream's key. */
  readonly name: string;
  /** Changes when the stream was read again. */
  readonly revision: unknown;
}

const POLL_MS = 3000;
const FIRST_PENDING = 10;
/** The oldest pending entry must fit on the first screen. */
const FIRST_GROUPS = 5;
const FIRST_CONSUMERS = 10;

/** Returns the first items, and a button for all. */
function useFirst<Item>(items: readonly Item[], first: number, unit: string) {
  const [isAll, setAll] = useState(false);
  const isCut = !isAll && items.length > first;
  const button = isCut && (
    <div class="value-tools">
      <button type="button" onClick={() => setAll(true)}>
        Show all {counted(items.length, unit)}
      </button>
    </div>
  );
  return [isCut ? items.slice(0, first) : items, button] as const;
}

export function Groups(props: GroupsProps) {
  const { db, live, name, revision } = props;
  const read = () => live.run(db, name, () => readGroups(name));
  const { value: groups = [], ...status } = useLoad(read, [], POLL_MS, [revision]);
  const [chosen, choose] = useState<string | null>(null);
  const group = groups.find((one) => one.name === chosen) ?? groups[0];
  // The order may change at each poll, which must not replace what the user is reading.
  useEffect(() => choose(group?.name ?? null), [group?.name]);
  const [firstGroups, moreGroups] = useFirst(groups, FIRST_GROUPS, 'group');
  return (
    <>
      <Problem {...status} />
      {group && (
        <>
          <h3>Consumer groups</h3>
          <Table
            label="Consumer groups"
            columns={['Group', '>Consumers', '>Pending', '>Lag', '~Last delivered']}
          >
            {firstGroups.map((one) => (
              <tr key={one.name}>
                <NameCell
                  name={one.name}
                  isChosen={one === group}
                  onClick={() => choose(one.name)}
                />
                <td class="number">{count(one.consumers)}</td>
                <td class="number">{count(one.pending)}</td>
                <td class="number">{Number.isNaN(one.lag) ? 'unknown' : count(one.lag)}</td>
                <td class="code muted minor">{one.lastId}</td>
              </tr>
            ))}
          </Table>
          {moreGroups}
          <GroupView key={group.name} {...props} group={group} />
          <h3>Entries, newest first</h3>
        </>
      )}
    </>
  );
}

function NameCell(props: { name: string; isChosen: boolean; onClick(): void }) {
  return (
    <td class="wide">
      <button type="button" class="link" aria-pressed={props.isChosen} onClick={props.onClick}>
        <Bytes of={props.name} />
      </button>
    </td>
  );
}

function GroupView({ db, group, live, name, revision }: GroupsProps & { group: GroupInfo }) {
  const [chosen, setConsumer] = useState<string | null>(null);
  const [opened, open] = useState('');
  const [limit, setLimit] = useState(FIRST_PENDING);
  const read = () => live.run(db, name, () => readGroup(name, group.name, limit, chosen));
  const { value, ...status } = useLoad(read, [], POLL_MS, [revision, limit, chosen]);
  const busiest = value?.consumers.toSorted((a, b) => b.pending - a.pending) ?? [];
  const [firstConsumers, moreConsumers] = useFirst(busiest, FIRST_CONSUMERS, 'consumer');
  const top = useRef<HTMLElement>(null);
  const choose = (one: string | null) => {
    setConsumer(one);
    top.current?.scrollIntoView({ block: 'nearest' });
  };
  if (value === undefined) return <Problem {...status} />;
  const { consumer, consumers, pending } = value;
  const all = consumers.find((one) => one.name === consumer)?.pending ?? group.pending;
  return (
    <>
      <Problem {...status} />
      <span ref={top} />
      {pending.length === 0 && consumer !== null && (
        <h3>
          No pending entries of <Bytes of={consumer} />
        </h3>
      )}
      {pending.length > 0 && (
        <>
          <h3>
            Pending entries of <Bytes of={consumer ?? group.name} />, oldest first
          </h3>
          <Table label="Pending entries" columns={['ID', 'Consumer', '>Idle', '>Deliveries']}>
            {pending.map((entry) => (
              <tr key={entry.id}>
                <td class="head">
                  <button
                    type="button"
                    class="link code"
                    aria-expanded={entry.id === opened}
                    onClick={() => open(entry.id === opened ? '' : entry.id)}
                  >
                    {entry.id}
                  </button>
                  <span class="meaning minor">{dateOfId(entry.id)}</span>
                </td>
                <td class="wide narrow">
                  <div>
                    <Bytes of={entry.consumer} />
                  </div>
                  {entry.id === opened && <Entry {...{ db, live, name }} id={opened} />}
                </td>
                <td class="number">{duration(entry.idleMs)}</td>
                <td class="number">{count(entry.deliveries)}</td>
              </tr>
            ))}
          </Table>
        </>
      )}
      {pending.length === limit && all > limit && (
        <div class="value-tools">
          <button type="button" onClick={() => setLimit(limit + 100)}>
            More pending entries
          </button>
          <span class="muted">
            {count(limit)} of {count(all)}
          </span>
        </div>
      )}
      <h3>
        {consumers.length > 0 ? 'Consumers' : 'No consumers'} of <Bytes of={group.name} />
      </h3>
      {consumers.length > 0 && (
        <Table
          label="Consumers"
          columns={['Consumer', '>Pending', '>Idle', '~>Since last delivery']}
        >
          {firstConsumers.map((one) => (
            <tr key={one.name}>
              <NameCell
                name={one.name}
                isChosen={one.name === consumer}
                onClick={() => choose(one.name === consumer ? null : one.name)}
              />
              <td class="number">{count(one.pending)}</td>
              <td class="number">{duration(one.idleMs)}</td>
              <td class="number minor">
                {one.inactiveMs < 0 ? 'never' : duration(one.inactiveMs)}
              </td>
            </tr>
          ))}
        </Table>
      )}
      {moreConsumers}
    </>
  );
}

function Entry({ db, id, live, name }: Omit<GroupsProps, 'revision'> & { id: string }) {
  const { error, value } = useLoad(() => live.run(db, name, () => readEntry(name, id)), [id]);
  if (value === null) return <p>The entry has been deleted.</p>;
  return value ? <Pairs of={pairsOf(value)} name={id} /> : <Problem error={error} />;
}
