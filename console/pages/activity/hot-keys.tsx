/** The keys that are used most, by HOTKEYS. */
import { useState } from 'preact/hooks';
import { Bar, Card, Empty, KeyLink, Problem, Table } from '../../components/basics.js';
import { useLoad } from '../../components/hooks.js';
import type { ServerNode } from '../../connection/session.js';
import { count } from '../../data/format.js';
import { fieldsOf, listOf, withoutErrors } from '../../data/replies.js';

const TOP_K = 16;

async function readHotKeys({ main }: ServerNode) {
  const [keys = null, config] = await main.batch([
    ['HOTKEYS', 'GET'],
    ['CONFIG', 'GET', 'hotkeys-*'],
  ]);
  return { keys: listOf(withoutErrors([keys])[0]).map(fieldsOf), settings: fieldsOf(config) };
}

export function HotKeys({ node }: { node: ServerNode }) {
  const { error, reload, value } = useLoad(() => readHotKeys(node), [node], 1000);
  const [refusal, setRefusal] = useState<Error>();
  const setTopK = (k: number) =>
    node.main.call('CONFIG', 'SET', 'hotkeys-top-k', k).then(reload, setRefusal);
  const { keys = [], settings = {} } = value ?? {};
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
    <Card title="Hot keys" note={isOn && note} tools={isOn && turnOff}>
      <Problem error={error ?? refusal} />
      {isOff && (
        <Empty title="Hot keys are not tracked">
          Tracking samples a few requests. This runs CONFIG SET hotkeys-top-k {TOP_K}.
          <button type="button" class="primary" onClick={() => setTopK(TOP_K)}>
            Turn on
          </button>
        </Empty>
      )}
      {value && !isOff && keys.length === 0 && (
        <Empty title="No key was sampled in the last window" />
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
