/** The Overview page: the state of one server, its load, and its commands. */
import { useState } from 'preact/hooks';
import { type InfoFields, infoRecords } from '../../protocol/info-fields.js';
import { Bar, Card, Empty, Facts, Page, Problem, Table } from '../components/basics.js';
import { Chart } from '../components/chart.js';
import type { ServerNode } from '../connection/session.js';
import { count, counted, duration, micros, NONE, percent, short, size } from '../data/format.js';
import { hasCode } from '../data/replies.js';
import type { CommandRow, Point } from '../data/samples.js';
import { textOf } from '../data/text.js';

export function Overview({ error, node }: { error: Error | undefined; node: ServerNode }) {
  const { latencyError, samples } = node;
  const { info, points } = samples;
  const hasData = info?.has('used_memory');
  return (
    <Page title="Overview">
      <Problem error={error} atMs={samples.atMs} />
      {hasData && <Problem error={latencyError} missing="Latencies" />}
      {hasCode(error, 'NOPERM') && (
        <Empty title="The overview needs INFO">The other pages show what this user may see.</Empty>
      )}
      {info && (
        <>
          {warningsOf(info).map((text) => (
            <p key={text} class="notice warn">
              {text}
            </p>
          ))}
          <div class="card">
            <Facts of={hasData ? factsOf(info) : factsOfSentinel(info)} />
          </div>
          <Charts info={info} points={points} />
          {hasData && <Commands rows={samples.commands} />}
        </>
      )}
    </Page>
  );
}

const POWERS_OF_TWO = Array.from({ length: 42 }, (_, i) => 2 ** i);

function Charts({ info, points }: { info: InfoFields; points: readonly Point[] }) {
  const hasData = info.has('used_memory');
  const maxmemory = Number(info.get('maxmemory'));
  const limit = maxmemory > 0 ? `of ${size(maxmemory)}` : 'no limit';
  const bytes = { points, format: size, steps: POWERS_OF_TWO };
  return (
    <div class="charts">
      <Chart title="Commands per second" points={points} series={[['requests']]} format={short} />
      {hasData && (
        <>
          <Chart
            title="Command latency (upper bound)"
            points={points}
            series={[
              ['p50', 'p50'],
              ['p99', 'p99'],
            ]}
            format={micros}
          />
          <Chart
            title="Hit ratio"
            points={points}
            series={[['hitRatio']]}
            format={percent}
            max={1}
          />
          <Chart title="Memory" {...bytes} series={[['memory']]} note={limit} />
        </>
      )}
      <Chart
        title="Clients"
        points={points}
        series={[['clients']]}
        format={short}
        note={`${info.get('blocked_clients')} blocked`}
      />
      <Chart
        title="Network per second"
        {...bytes}
        series={[
          ['output', 'out'],
          ['input', 'in'],
        ]}
      />
    </div>
  );
}

function commonFacts(info: InfoFields): [string, string][] {
  return [
    [
      'Version',
      info.has('valkey_version')
        ? `Valkey ${info.get('valkey_version')}`
        : `Redis ${info.get('redis_version')}`,
    ],
    ['Uptime', duration(Number(info.get('uptime_in_seconds')) * 1000)],
  ];
}

/** The names of those that a Sentinel watches. */
function downPrimaries(info: InfoFields): string[] {
  const down = infoRecords(info, /^master(\d+)$/).filter(([, { status }]) => status !== 'ok');
  return down.map(([, { name = '' }]) => textOf(name));
}

function factsOfSentinel(info: InfoFields): [string, string][] {
  const primaries = infoRecords(info, /^master(\d+)$/);
  const down = downPrimaries(info).length;
  return [...commonFacts(info), ['Primaries', `${primaries.length} monitored, ${down} down`]];
}

function factsOf(info: InfoFields): [string, string][] {
  const number = (field: string) => Number(info.get(field));
  const keys = infoRecords(info, /^db(\d+)$/).reduce((sum, [, db]) => sum + Number(db.keys), 0);
  const savedMs = number('server_time_usec') / 1000 - number('rdb_last_save_time') * 1000;
  const saved =
    number('rdb_saves') > 0 ? `saved ${duration(savedMs - (savedMs % 1000))} ago` : 'not saved yet';
  const snapshot = number('rdb_bgsave_in_progress') ? 'saving now' : saved;
  const replicas = infoRecords(info, /^slave(\d+)$/);
  const online = replicas.filter(([, { state }]) => state === 'online').length;
  const ofPrimary =
    replicas.length === 0
      ? 'no replicas'
      : `${online} of ${counted(replicas.length, 'replica')} online`;
  const ofReplica = `replica of ${info.get('master_host')}:${info.get('master_port')}`;
  return [
    ...commonFacts(info),
    ['Keys', count(keys)],
    [
      'Removed keys',
      `${short(number('expired_keys'))} expired, ${short(number('evicted_keys'))} evicted`,
    ],
    [
      'Persistence',
      number('aof_enabled') ? `AOF of ${size(number('aof_current_size'))}` : snapshot,
    ],
    ['Replication', info.has('master_host') ? ofReplica : ofPrimary],
  ];
}

/** A field of INFO, the value that is a reason to look, and what it means. */
const WARNINGS = [
  ['loading', '1', 'The server is loading its data.'],
  [
    'rdb_last_bgsave_status',
    'err',
    'The last snapshot could not be saved. See the log for the reason.',
  ],
  ['aof_last_write_status', 'err', 'The AOF cannot be written, so writes are rejected.'],
  ['aof_last_bgrewrite_status', 'err', 'The last AOF rewrite failed.'],
  ['master_link_status', 'down', 'The link to the primary is down.'],
  ['cluster_state', 'fail', 'The cluster is down: see Nodes.'],
  ['sentinel_tilt', '1', 'This Sentinel is in TILT mode, and will not start a failover.'],
] as const;

export function warningsOf(info: InfoFields): string[] {
  const found = WARNINGS.filter(([field, value]) => info.get(field) === value);
  const share = Number(info.get('used_memory')) / (Number(info.get('maxmemory')) || Number.NaN);
  const isFull = share > 0.9 && info.get('maxmemory_policy') === 'noeviction';
  const full = `Memory is at ${percent(share)} of maxmemory. At the limit, writes are rejected.`;
  const down = downPrimaries(info).map((name) => `The primary ${name} is down: see Nodes.`);
  return [...found.map(([, , text]) => text), ...(isFull ? [full] : []), ...down];
}

const FIRST_COMMANDS = 10;
const COLUMNS = ['Command', '>Per second', '~Share of time', '>p99', '~>Calls', '>Errors'];

function Commands({ rows }: { rows: readonly CommandRow[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const toggle = rows.length > FIRST_COMMANDS && (
    <button type="button" class="link" onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? 'Show fewer' : `Show all ${rows.length}`}
    </button>
  );
  return (
    <Card
      title="Commands"
      note="The last 10 seconds; calls and errors since startup"
      tools={toggle}
    >
      {rows.length === 0 ? (
        <Empty title="No commands yet" />
      ) : (
        <Table label="Command statistics" columns={COLUMNS}>
          {rows.slice(0, showsAll ? undefined : FIRST_COMMANDS).map((row) => (
            <tr key={row.name}>
              <td class="code">{textOf(row.name).replace('|', ' ').toUpperCase()}</td>
              <td class="number">{short(row.rate)}</td>
              <td class="share minor">
                <Bar share={row.share} /> {row.share > 0 ? percent(row.share) : NONE}
              </td>
              <td class="number">{micros(row.p99)}</td>
              <td class="number minor">{count(row.calls)}</td>
              <td class={`number ${row.errors > 0 ? 'bad' : 'muted'}`}>{count(row.errors)}</td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}
