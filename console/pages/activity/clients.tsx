/** The connected clients, by CLIENT LIST. */
import { useState } from 'preact/hooks';
import { Card, Empty, Problem, Table } from '../../components/basics.js';
import { FormDialog } from '../../components/form-dialog.js';
import { useLoad } from '../../components/hooks.js';
import { IconButton } from '../../components/icons.js';
import type { ServerNode } from '../../connection/session.js';
import type { Change } from '../../data/changes.js';
import { rowsShowing } from '../../data/filter.js';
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

const CLASSES = [
  'number muted',
  'code',
  '',
  '',
  '',
  'code',
  'number',
  'number',
  'number',
  'number',
];

function cellsOf(line: string): string[] {
  const pairs = textOf(line).matchAll(/([^ =]+)=(\S*)/g);
  const client = Object.fromEntries(Array.from(pairs, (pair) => pair.slice(1)));
  const { addr, age, cmd = '', flags = '', id, idle, name, user } = client;
  const states = Object.entries(STATES).filter(([flag]) => flags.includes(flag));
  return [
    ...[id, addr, (name || client['lib-name'])?.slice(0, 60), user],
    states.map(([, text]) => text).join(', '),
    cmd === 'NULL' ? '' : cmd.replace('|', ' ').toUpperCase(),
    count(Number(client['tot-cmds'])),
    ...[age, idle].map((seconds) => duration(Number(seconds) * 1000)),
    size(Number(client['tot-mem'])),
  ];
}

const killOf = (id: string): Change => ({
  key: '',
  requests: [['CLIENT', 'KILL', 'ID', id, 'SKIPME', 'no']],
  conflict: 'That client has already disconnected.',
});

export function Clients({ node }: { node: ServerNode }) {
  const read = async () =>
    `${await node.main.call('CLIENT', 'LIST')}`.trim().split('\n').map(cellsOf);
  const { value: lines = [], ...status } = useLoad(read, [node], 3000);
  const { apply, error, isAllowed } = useServerChanges(node, killOf('1'));
  const [filter, setFilter] = useState('');
  const [victim, setVictim] = useState<string>();
  const matching = rowsShowing(lines, filter);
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
          {matching.slice(0, MAX_SHOWN).map(([id, ...rest]) => (
            <tr key={id}>
              {[id, ...rest].map((cell, i) => (
                <td class={CLASSES[i]}>{cell}</td>
              ))}
              <td class="actions">
                {isAllowed && (
                  <IconButton
                    icon="close"
                    label={`Disconnect client ${id}`}
                    onClick={() => setVictim(id)}
                  />
                )}
              </td>
            </tr>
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
