/** The keys that are used most, by HOTKEYS. */
import { Bar, Card, Empty, KeyLink, Problem, Table } from '../../components/basics.js';
import { useLoad } from '../../components/hooks.js';
import { useWrite, WriteStatus } from '../../components/outcomes.js';
import type { ServerNode } from '../../connection/session.js';
import { count } from '../../data/format.js';
import { fieldsOf, listOf } from '../../data/replies.js';
import { useServerChanges } from './server-changes.js';

const TOP_K = 16;

const changeOf = (k: number) => ({ key: '', requests: [['CONFIG', 'SET', 'hotkeys-top-k', k]] });

export function HotKeys({ node }: { node: ServerNode }) {
  const { value, ...status } = useLoad(() => node.main.call('HOTKEYS', 'GET'), [node], 1000);
  const config = useLoad(() => node.main.call('CONFIG', 'GET', 'hotkeys-*'), [node], 1000);
  const { apply, error, isAllowed } = useServerChanges(node, changeOf(0));
  const { start, write } = useWrite(config.reload);
  const setTopK = (k: number) =>
    start(`CONFIG SET hotkeys-top-k ${k}`, (write) => apply(changeOf(k), write));
  const keys = listOf(value).map(fieldsOf);
  const settings = fieldsOf(config.value);
  const isOff = settings['hotkeys-top-k'] === '0';
  const sampled = settings['hotkeys-sampling-percentage'];
  const isOn = sampled !== undefined && !isOff;
  const note = `Estimated from ${sampled} % of requests over ${settings['hotkeys-window-seconds']} s`;
  const turnOff = (
    <button type="button" onClick={() => setTopK(0)}>
      Turn off
    </button>
  );
  return (
    <Card title="Hot keys" note={isOn && note} tools={isOn && isAllowed && turnOff}>
      <Problem {...status} />
      {!status.error && <Problem error={config.error ?? error} missing="The settings" />}
      <WriteStatus write={write} />
      {isOff && (
        <Empty title="Hot keys are not tracked">
          Tracking samples a few requests. It starts with CONFIG SET hotkeys-top-k {TOP_K}.
          {isAllowed && (
            <button type="button" class="primary" onClick={() => setTopK(TOP_K)}>
              Turn on
            </button>
          )}
        </Empty>
      )}
      {value && !isOff && keys.length === 0 && (
        <Empty title="No key was sampled in the last window">
          {!isOn && 'Tracking may be off.'}
        </Empty>
      )}
      {keys.length > 0 && (
        <Table label="The hottest keys" columns={['Key', 'Database', '.Share', '>Per second']}>
          {keys.map(({ db, key, qps }) => (
            <tr key={`${db} ${key}`}>
              <td class="wide">
                <KeyLink db={Number(db)} name={`${key}`} />
              </td>
              <td class="muted">db{db}</td>
              <td class="share">
                <Bar share={Number(qps) / Number(keys[0]?.qps)} />
              </td>
              <td class="number">{count(Number(qps))}</td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}
