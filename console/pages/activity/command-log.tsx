/** Slow commands, large requests and large replies, by COMMANDLOG. */

import { Card, Problem, Table } from '../../components/basics.js';
import { useLoad } from '../../components/hooks.js';
import type { ServerNode } from '../../connection/session.js';
import { micros, size } from '../../data/format.js';
import { fieldsOf, listOf, stringsOf, withoutErrors } from '../../data/replies.js';
import { briefCommandText, textOf } from '../../data/text.js';

const ENTRIES = 25;
const LOGS = [
  {
    kind: 'slow',
    title: 'Slow commands',
    limit: 'execution-slower-than',
    column: '>Duration',
    format: micros,
  },
  {
    kind: 'large-request',
    title: 'Large requests',
    limit: 'request-larger-than',
    column: '>Size',
    format: size,
  },
  {
    kind: 'large-reply',
    title: 'Large replies',
    limit: 'reply-larger-than',
    column: '>Size',
    format: size,
  },
];

async function readLogs({ main }: ServerNode) {
  const requests = LOGS.map(({ kind }) => ['COMMANDLOG', 'GET', ENTRIES, kind]);
  return withoutErrors(await main.batch(requests)).map(listOf);
}

export function CommandLog({ node }: { node: ServerNode }) {
  const { value, ...status } = useLoad(() => readLogs(node), [node], 2000);
  const config = useLoad(() => node.main.call('CONFIG', 'GET', 'commandlog-*'), [node], 2000);
  return (
    <>
      <Problem {...status} />
      {!status.error && <Problem error={config.error} missing="The thresholds" />}
      {value &&
        LOGS.map(({ column, format, kind, limit, title }, i) => {
          const entries = value[i] ?? [];
          const least = Number(fieldsOf(config.value)[`commandlog-${limit}`]);
          return (
            <Card
              key={kind}
              title={title}
              note={least < 0 ? 'Off' : least >= 0 && `Threshold: ${format(least)}`}
            >
              {entries.length === 0 ? (
                <p class="nothing">None so far.</p>
              ) : (
                <Table label={title} columns={['Time', column, 'Command', '~Client']}>
                  {entries.map(listOf).map(([id, seconds, amount, words, address, name]) => (
                    <tr key={id}>
                      <TimeCell seconds={Number(seconds)} />
                      <td class="number">{format(Number(amount))}</td>
                      <td class="code wide">{briefCommandText(stringsOf(words))}</td>
                      <td class="muted minor">{textOf(`${name || address}`)}</td>
                    </tr>
                  ))}
                </Table>
              )}
            </Card>
          );
        })}
    </>
  );
}

function TimeCell({ seconds }: { seconds: number }) {
  // Swedish has the order of ISO 8601.
  const [day, time] = new Date(seconds * 1000).toLocaleString('sv').split(' ');
  return (
    <td class="muted">
      <span class="minor">{day} </span>
      {time}
    </td>
  );
}
