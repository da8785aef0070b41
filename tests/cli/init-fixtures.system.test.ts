/** Runs all fixtures of `init` again: through the real `docker compose config`, and under `exec`. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ComposeProject } from '../../cli/init/compose-project.js';
import { translate } from '../../cli/init/translate.js';
import { FIXTURE_CHECKS, type Fixture } from '../helpers/compose.js';
import { runSize } from '../helpers/long-run.js';
import { exec, needsOwnNetwork, OWN_NETWORK } from '../helpers/project.js';

const { HOME, PATH } = process.env;
const MAX_LAYOUTS = runSize(10, 10, Number.POSITIVE_INFINITY);
/** With the preload, it pings the default address. Without, it reads the variable, as other languages do. */
const CLIENT = `
  const socket = net.connect(process.env.NODE_OPTIONS ? 6379 : new URL(process.env.REDIS_URL).port, '127.0.0.1');
  socket.once('data', (reply) => { console.log(/PONG|NOAUTH/.test(reply)); socket.destroy(); }).write('PING\\r\\n');`;

/** Compose has resolved everything in its output, so `init` must make the same of that. */
async function compareWithCompose(t, { cwd, env, options, project, servers }: Fixture) {
  const { envFiles = [], given = [], isInvalid = false } = options;
  const args = [
    ...given.map((one) => `--file=${one}`),
    ...envFiles.map((one) => `--env-file=${one}`),
  ];
  const { status, stderr, stdout } = spawnSync(
    'docker-compose',
    [...args, '--profile=*', 'config', '--format=json'],
    { cwd, env: { HOME, PATH, ...env }, encoding: 'utf8', input: options.input },
  );
  t.equal(status !== 0, isInvalid, `Compose accepts only valid fixtures: ${stderr}`);
  if (status !== 0) return;
  const resolved = JSON.parse(stdout);
  // Compose sorts the services.
  const names = project.services.map(({ name }) => name);
  t.strictSame(Object.keys(resolved.services).sort(), names.toSorted());
  const services = Object.fromEntries(names.map((name) => [name, resolved.services[name]]));
  const input = JSON.stringify({ ...resolved, services });
  const expected = await translate(new ComposeProject(['-'], cwd, {}, { input }));
  t.strictSame(servers, expected.servers, 'the same as through Compose');
}

const layouts = new Set<string>();
/** Runs each layout of local ports once. */
async function reachAsWithoutFile(t, { cwd, env, json }: Fixture) {
  const { servers } = JSON.parse(json);
  const layout = JSON.stringify(json.match(/"(localhost:\d+|shards|sentinel)"/g));
  if (!servers || layouts.has(layout) || layouts.size === MAX_LAYOUTS) return;
  layouts.add(layout);
  // The routes reserve port 1.
  writeFileSync(
    join(cwd, 'valkey-ts.config.json'),
    json.replace(/(?<=localhost:|127.0.0.1 )1\b/g, '7999'),
  );
  const script = '"$0" -e "$1" && NODE_OPTIONS= "$0" -e "$1"';
  const [file, ...args] = [
    ...OWN_NETWORK,
    ...exec('--', 'sh', '-c', script, process.execPath, CLIENT),
  ];
  const { stderr, stdout } = spawnSync(file, args, {
    cwd,
    env: { PATH, ...env },
    encoding: 'utf8',
  });
  t.equal(stdout, 'true\ntrue\n', `clients get in as they do without a file ${stderr}`);
}

const hasCompose = spawnSync('docker-compose', ['version']).status === 0;
const { skip } = needsOwnNetwork();
if (hasCompose) FIXTURE_CHECKS.push(compareWithCompose);
else t.test('the comparison with Compose', { skip: 'it needs docker-compose' });
if (skip) t.test('the runs under exec', { skip });
else FIXTURE_CHECKS.push(reachAsWithoutFile);

await import('./init-compose.test.js');
await import('./init-images.test.js');
await import('./init-ports.test.js');
await import('./init-rest.test.js');
await import('./init.test.js');
