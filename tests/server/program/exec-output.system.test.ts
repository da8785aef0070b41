/** With a report, `exec` relays the command's output. The command and the reader must not notice. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { exec, needsPython, PYTHON, project } from '../../helpers/project.js';
import { recordingIn } from '../../helpers/reports.js';
import { untilReply } from '../../helpers/until.js';

const ENV = { VALKEY_TS_REPORT: '.' };
const shell = (script, ...options) => exec('--programs', ...options, '--', 'sh', '-c', script);
/** `"$@"` in the outer script is `exec` with the inner one. */
const nested = (outer, inner) => ['sh', '-c', outer, 'sh', ...shell(inner)];
const outputIn = (cwd, name = 'sh') => recordingIn(join(cwd, `exec-${name}.html`)).output;

t.test('the streams are unchanged, and only the report is redacted', async (t) => {
  const { cwd, run } = project(t);
  const script = `printf '\\033[31mé open'; echo "$API_TOKEN" >/dev/stderr; redis-cli ping >/dev/null; printf 'sesame\\r\\n'; exit 3`;
  const env = { ...ENV, API_TOKEN: 'abc123' };
  const { code, stderr, stdout } = await run(shell(script, '--requirepass', 'opensesame'), env);
  t.strictSame([code, stdout], [3, '\x1b[31mé opensesame\r\n']);
  t.matchStrict(stderr, /^abc123\nvalkey-ts: the report/);
  t.strictSame(outputIn(cwd).text.split('\n').sort(), ['', '(redacted)', 'é (redacted)']);
});

t.test('a large output arrives whole and in order, and its end is kept', async (t) => {
  const script = 'for i in 1 2 3; do echo out; echo err >&2; done; seq 600000; exit 1';
  const numbers = Array.from({ length: 600_000 }, (_, i) => `${i + 1}\n`).join('');
  const expected = 'out\nerr\n'.repeat(3) + numbers;
  for (const outer of ['"$@" 2>&1', '"$@" 2>&1 | cat', '"$@" >log 2>&1; cat log']) {
    const { cwd, run } = project(t);
    const { stdout } = await run(nested(outer, script), ENV);
    t.ok(stdout.includes(`${expected}valkey-ts: `), outer);
    const { cutBytes, text } = outputIn(cwd);
    t.ok(text === expected.slice(cutBytes) && text.length > 250_000 && text.length <= 262_144);
  }
});

t.test('without mkfifo, and without line breaks', async (t) => {
  const { cwd, run } = project(t);
  const code = "process.stdout.write('x'.repeat(3e6) + 'end'); process.exitCode = 1";
  const { stdout } = await run(exec('--', process.execPath, '-e', code), { ...ENV, PATH: cwd });
  t.equal(stdout.length, 3_000_003);
  t.matchStrict(outputIn(cwd, 'node').text, /^x{200000,262141}end$/);
});

t.test(
  'a file stays one, because Node would drop what a pipe has not taken at its exit',
  async (t) => {
    const { cwd, run } = project(t, { log: 'earlier\n' });
    const script = `node -e 'console.log("x".repeat(2e5)); process.exit(1)'`;
    await run(nested('"$@" >>log', script), ENV);
    t.equal(readFileSync(join(cwd, 'log')).length, 200_009);
    t.ok(outputIn(cwd).text === `${'x'.repeat(2e5)}\n`);
  },
);

t.test(
  'a long file does not displace the other stream',
  { skip: !existsSync('/proc/self/fd') },
  async (t) => {
    const { cwd, run } = project(t);
    await run(nested('"$@" >out 2>err', 'echo cause; seq 100000 199999 >&2; exit 1'), ENV);
    const { cutBytes, text } = outputIn(cwd);
    t.ok(/^cause\n(1\d{5}\n)+199999\n$/.test(text), 'with whole lines');
    t.equal(cutBytes + text.length, 700_006);
  },
);

t.test('a stalled reader stops the writer, but neither the server nor a signal', async (t) => {
  const { cwd, start } = project(t);
  const script = `printf prompt; read answer; (head -c 20000000 /dev/zero && touch written) &
    redis-cli -r 300 blpop none 0.001 >/dev/null; touch served; wait`;
  const child = start(shell(script), ENV);
  await once(child.stdout, 'readable');
  t.equal(`${child.stdout.read()}`, 'prompt');
  child.stdin.end('\n');
  await untilReply(() => existsSync(join(cwd, 'served')), /true/);
  t.equal(existsSync(join(cwd, 'written')), false);
  child.kill('SIGTERM');
  t.strictSame(await once(child, 'exit'), [143, null]);
  child.stdout.destroy();
});

t.test('a reader that leaves ends the writer', async (t) => {
  const { run, start } = project(t);
  t.equal((await run(nested('"$@" | head -1', 'yes'), ENV)).stdout, 'y\n');
  const child = start(shell('yes'), ENV);
  child.stdout.destroy();
  t.strictSame(await once(child, 'exit'), [141, null]);
});

t.test('a descendant neither delays the exit nor loses its output', async (t) => {
  const { cwd, run } = project(t);
  const script = '(read line <gate; echo "$line") & echo first; exit 1';
  await run(nested('mkfifo gate; { "$@"; echo later >gate; } | cat >log', script), ENV);
  await untilReply(() => readFileSync(join(cwd, 'log'), 'utf8'), /^first\nlater\n$/);
  t.equal(outputIn(cwd).text, 'first\n');
  const endless = nested('"$@" >/dev/null; kill $(cat pid)', 'yes & echo $! >pid');
  t.equal((await run(endless, ENV)).code, 0);
});

t.test('a terminal stays one, and is not recorded', needsPython(), async (t) => {
  const { cwd, run } = project(t);
  const inTerminal = [PYTHON, '-c', 'import pty, sys; pty.spawn(sys.argv[1:])'];
  const command = nested('"$@" 2>log', '[ -t 1 ] && echo terminal; echo error >&2; exit 1');
  t.equal((await run([...inTerminal, ...command], ENV)).stdout, 'terminal\r\n');
  t.equal(outputIn(cwd).text, 'error\n');
});
