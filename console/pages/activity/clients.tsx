/** The connected clients, by CLIENT LIST. */
import { useState } from 'preact/hooks';
import { Card, Empty, Problem, Table } from '../../components/basics.js';
import { FormDialog } from '../../components/form-dialog.js';
import { useLoad } from '../../components/hooks.js';
import { IconButton } from '../../components/icons.js';
import type { ServerNode } from '../../connection/session.js';
import type { Change } from '../../data/changes.js';
import { count, counted, duration, size } from '../../data/format.js';
import { textOf } from '../../data/text.js';
import { useServerChanges } from './server-changes.js';

const MAX_SHOWN = 200;
const COLUMNS = [
  '>ID',
  'Address',
  'Name',
  'User',
  'State',
  'Last command',
  '>Commands',
  '>Age',
  '>Idle',
  '>Memory',
  '.Actions',
];
/** By the letters of the field `flags`. */
const STATES = {
  b: 'blocked',
  P: 'subscribed',
  x: 'in MULTI',
  S: 'replica',
  M: 'primary',
  O: 'monitor',
};

type Client = Readonly<Record<string, string | undefined>>;

function clientOf(line: string): Client {
  return Object.fromEntries(
    [...textOf(line).matchAll(/([^ =]+)=(\S*)/g)].map((pair) => pair.slice(1)),
  );
}

const killOf = (id: string): Change => ({
  key: '',
  requests: [['CLIENT', 'KILL', 'ID', id, 'SKIPME', 'no']],
  conflict: 'That client has already disconnected.',
});

export function Clients({ node }: { node: ServerNode }) {
  const read = async () => `${await node.main.call('CLIENT', 'LIST')}`.trim().split('\n');
  const { value: lines = [], ...status } = useLoad(read, [node], 3000);
  const { apply, error, isAllowed } = useServerChanges(node, killOf('1'));
  const [filter, setFilter] = useState('');
  const [victim, setVictim] = useState<string>();
  const matching = lines.filter((line) => line.toLowerCase().includes(filter.toLowerCase()));
  const note =
    matching.length > MAX_SHOWN
      ? `The first ${MAX_SHOWN} of ${count(matching.length)}`
      : counted(matching.length, 'connection');
  const search = (
    <input
      type="search"
      aria-label="Filter clients"
      placeholder="Filter"
      onInput={({ currentTarget }) => setFilter(currentTarget.value)}
    />
  );
  const kill = {
    title: 'Disconnect this client?',
    inputs: [],
    action: 'Disconnect',
    isDestructive: true,
    plan: () => killOf(`${victim}`),
  };
  return (
    <Card title="Clients" note={lines.length > 0 && note} tools={search}>
      <Problem {...status} />
      {!status.error && <Problem error={error} missing="The buttons" />}
      {lines.length > 0 && matching.length === 0 && <Empty title="No client matches" />}
      {matching.length > 0 && (
        <Table label="Connections" columns={COLUMNS}>
          {matching
            .slice(0, MAX_SHOWN)
            .map(clientOf)
            .map((client) => (
              <ClientRow
                key={client.id}
                client={client}
                onKill={isAllowed ? () => setVictim(client.id) : undefined}
              />
            ))}
        </Table>
      )}
      {victim && (
        <FormDialog
          form={kill}
          apply={apply}
          onChange={status.reload}
          onClose={() => setVictim(undefined)}
        />
      )}
    </Card>
  );
}

function ClientRow({ client, onKill }: { client: Client; onKill: (() => void) | undefined }) {
  const { addr, age, cmd = '', flags = '', id, idle, name, user } = client;
  const states = Object.entries(STATES).filter(([flag]) => flags.includes(flag));
  return (
    <tr>
      <td class="number muted">{id}</td>
      <td class="code">{addr}</td>
      <td>{(name || client['lib-name'])?.slice(0, 60)}</td>
      <td>{user}</td>
      <td>{states.map(([, text]) => text).join(', ')}</td>
      <td class="code">{cmd === 'NULL' ? '' : cmd.replace('|', ' ').toUpperCase()}</td>
      <td class="number">{count(Number(client['tot-cmds']))}</td>
      <td class="number">{duration(Number(age) * 1000)}</td>
      <td class="number">{duration(Number(idle) * 1000)}</td>
      <td class="number">{size(Number(client['tot-mem']))}</td>
      <td class="actions">
        {onKill && <IconButton icon="close" label={`Disconnect client ${id}`} onClick={onKill} />}
      </td>
    </tr>
  );
}
