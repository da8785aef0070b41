/** With a report, `exec` records the command's output. The command and the reader must not notice. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { NO_PROC } from '../../helpers/hosts.js';
import { runSize } from '../../helpers/long-run.js';
import { exec, PYTHON, project, VALKEY_TS } from '../../helpers/project.js';
import { recordingIn } from '../../helpers/reports.js';
import { untilReply } from '../../helpers/until.js';

const ENV = { VALKEY_TS_REPORT: '.' };
const shell = (script, ...options) => exec('--programs', ...options, '--', 'sh', '-c', script);
/** `"$@"` in the outer script is `exec` with the inner one. */
const nested = (outer, inner) => ['sh', '-c', outer, 'sh', ...shell(inner)];
const reportIn = (cwd, name = 'sh') => recordingIn(join(cwd, `exec-${name}.html`));
const outputIn = (cwd, name = 'sh') => reportIn(cwd, name).output;
const works = ([file, ...args]) => spawnSync(file, args).status === 0;

/** `sh run` is the run. Each destination has a script, and the reasons for which its output is missing with and without /proc. */
const PIPE = [null, /pipe can be copied only with \/proc/];
const FILE = [null, /file can be read back only with \/proc/];
const DESTINATIONS = {
  terminal: [`${PYTHON} -c 'import pty; pty.spawn(["sh", "run"])'`, /terminal/, /terminal/],
  pipe: ['sh run 2>&1 | cat', ...PIPE],
  'two pipes': ['{ sh run 2>&3 | cat >out; } 3>&1 | cat >err', ...PIPE],
  socket: ['sh run', null, null],
  file: ['sh run >out 2>err', ...FILE],
  'appended file': ['echo earlier >out; sh run >>out 2>&1', ...FILE],
  '/dev/full': ['sh run >/dev/full 2>err', /Standard output .* device/, /device/],
  '/dev/null': ['sh run >/dev/null 2>&1', ...PIPE],
  'slow reader': [`sh run 2>&1 | while IFS= read -r line; do echo "$line"; done`, ...PIPE],
  'reader that has left': [
    'mkfifo gate; { read _ <gate; sh run 2>&1; } | { exec <&-; echo >gate; }',
    /reader has left/,
    PIPE[1],
  ],
};
const WRITERS = {
  'quick exit': `echo err >&2; node -e 'console.log("out"); process.exit(3)'; echo "exit $?"`,
  '/dev/stderr': 'echo err >/dev/stderr; echo "out $?" | tee /dev/stdout',
  descendant: `: >pending; (until [ -e code ]; do sleep 0.01; done; (echo late); echo $? >late; rm pending) & echo out`,
  // No command keeps the engine busy for exactly as long as the writer needs.
  'busy engine':
    '(echo out); kill -STOP $PPID; seq 40000; status=$?; kill -CONT $PPID; echo $status',
};
/** What follows the run shows whether the output has arrived by then. */
const RUN = `. ./command; status=$?; (echo ended); echo $status >code; while [ -e pending ]; do sleep 0.01; done`;
const HOSTS = {
  Node: { program: VALKEY_TS },
  'Node without /proc': { program: VALKEY_TS, around: NO_PROC },
  Bun: { program: ['bun', VALKEY_TS.at(-1)] },
};

for (const [host, { around = [], program }] of Object.entries(HOSTS)) {
  const isHere = works([...around, ...program, '--version']) && works([PYTHON, '-V']);
  const skip = !isHere && `it needs Python, and ${host}`;
  t.test(`a report does not change the run: ${host}`, { skip }, async (t) => {
    const observe = async (destination, writer, env) => {
      const command = `${program.join(' ')} exec -- sh -c '. ./writer; exit 3'`;
      const { cwd, run } = project(t, { command, run: RUN, writer });
      const { stderr, stdout } = await run([...around, 'sh', '-c', destination], env);
      const read = (name) => existsSync(join(cwd, name)) && readFileSync(join(cwd, name), 'utf8');
      const seen = [stdout, stderr, ...['out', 'err', 'code', 'late'].map(read)];
      const added = /valkey-ts: the report of "exec sh" is file:\S+\r?\n/;
      return { cwd, seen: seen.map((one) => `${one}`.replace(added, '').replace(/:\d+\r/, '')) };
    };
    for (const [i, [name, [script, ...reasons]]] of Object.entries(DESTINATIONS).entries()) {
      for (const [k, [kind, writer]] of Object.entries(WRITERS).entries()) {
        if (host !== 'Node' && i % 4 !== k && !runSize(false, true)) continue;
        const runs = [observe(script, writer, {}), observe(script, writer, ENV)];
        const [plain, reported] = await Promise.all(runs);
        t.strictSame(reported.seen, plain.seen, `${name}, ${kind}`);
        const { failure, output } = reportIn(reported.cwd);
        const reason = reasons[around.length > 0 ? 1 : 0];
        if (reason) t.matchStrict(failure, reason);
        else t.matchStrict(output?.text, /out/);
      }
    }
  });
}

t.test('the streams are unchanged, and only the report is redacted', async (t) => {
  const { cwd, run } = project(t);
  const script = `printf '\\033[31mé open'; echo "$API_TOKEN" >&2; redis-cli ping >/dev/null; printf 'sesame\\r\\n'; exit 3`;
  const env = { ...ENV, API_TOKEN: 'abc123' };
  const { code, stderr, stdout } = await run(shell(script, '--requirepass', 'opensesame'), env);
  t.strictSame([code, stdout], [3, '\x1b[31mé opensesame\r\n']);
  t.matchStrict(stderr, /^abc123\nvalkey-ts: the report/);
  t.equal(outputIn(cwd).text, '(redacted: API_TOKEN)\né (redacted)\n');
});

t.test('a value that any line masks is hidden everywhere, and the line arrives', async (t) => {
  const masks =
    '::add-mask::first%25one\n##vso[task.setvariable variable=a;issecret=true]2nd-one\n';
  const script = `cat masks; seq 100000; redis-cli set first%one 2nd-one; echo first%one 2nd-one >&2; exit 1`;
  for (const outer of ['"$@"', '"$@" >log 2>&1; cat log']) {
    const { cwd, run } = project(t, { masks });
    t.ok((await run(nested(outer, script), ENV)).stdout.startsWith(masks));
    const { events, output } = reportIn(cwd);
    const mark = '(redacted: masked for CI)';
    t.strictSame(events[0].words, ['set', mark, mark]);
    t.ok(output.text.includes(`\n${mark} ${mark}\n`) && output.cutBytes > masks.length);
  }
  const { cwd, run } = project(t);
  const { code, stderr } = await run(shell('seq -f ::add-mask::%g 100000; exit 3'), ENV);
  t.matchStrict([code, stderr], [3, /cannot be written: .* too many values/]);
  t.notMatch(readFileSync(join(cwd, 'exec-sh.html'), 'utf8'), /setup/);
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

t.test('without PATH, and without line breaks', async (t) => {
  const { cwd, run } = project(t);
  const code = "process.stdout.write('x'.repeat(3e6) + 'end'); process.exitCode = 1";
  const command = ['/bin/sh', '-c', '"$@" | /bin/cat', 'sh', ...exec(process.execPath, '-e', code)];
  t.equal((await run(command, { ...ENV, PATH: cwd })).stdout.length, 3_000_003);
  t.matchStrict(outputIn(cwd, 'node').text, /^x{200000,262141}end$/);
});

t.test('a long stream does not displace the other', async (t) => {
  for (const outer of ['"$@"', '"$@" >out 2>err']) {
    const { cwd, run } = project(t);
    await run(nested(outer, 'echo cause; seq 100000 199999 >&2; exit 1'), ENV);
    const { cutBytes, text } = outputIn(cwd);
    t.ok(/^cause\n(1\d{5}\n)+199999\n$/.test(text), 'with whole lines');
    t.equal(cutBytes + text.length, 700_006);
  }
});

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
  t.matchStrict(reportIn(cwd).failure, /Standard output is not recorded: its reader has stalled/);
});

t.test('a reader that waits for the exit gets it, and then the output', async (t) => {
  const outer = 'mkfifo gate; { "$@" 2>&1; echo $? >gate; } | { cat gate; cat; }';
  // The first size leaves no room for the report's own line. The second remains with the copier.
  for (const size of runSize([65_536], [65_536, 100_000])) {
    const { stdout } = await project(t).run(
      nested(outer, `head -c ${size} /dev/zero; exit 3`),
      ENV,
    );
    t.ok(stdout.startsWith(`3\n${'\0'.repeat(size)}valkey-ts: the report`));
  }
});

t.test('a reader that leaves ends the writer, even before its next write', async (t) => {
  const { cwd, run, start } = project(t);
  t.equal((await run(nested('"$@" | head -1', 'yes'), ENV)).stdout, 'y\n');
  const script = 'echo first; tail -f -s 0.01 /dev/null; echo again >/dev/stdout';
  t.equal((await run(nested('{ "$@"; echo $? >&2; } | head -1', script), ENV)).stdout, 'first\n');
  t.hasStrict(recordingIn(join(cwd, 'exec-sh-2.html')), {
    failure: 'The command exited with code 141.',
    output: { text: 'first\n' },
  });
  const probe = 'console.log(); setInterval(() => fs.writeSync(1, ""), 1)';
  const child = start(exec('node', '-e', probe), ENV);
  await once(child.stdout, 'data');
  child.stdout.destroy();
  t.matchStrict(await text(child.stderr), /EPIPE/);
});

t.test('an endless descendant does not delay the exit', async (t) => {
  const endless = nested('"$@" >/dev/null; kill $(cat pid)', 'yes & echo $! >pid');
  t.equal((await project(t).run(endless, ENV)).code, 0);
});

t.test('what the command prints after a signal to its group arrives', async (t) => {
  const { cwd, run } = project(t);
  const script = `trap 'trap "" TERM; echo cleaned up; exit 3' TERM; kill -TERM 0`;
  t.equal((await run(nested('setsid -w "$@" | cat', script), ENV)).stdout, 'cleaned up\n');
  t.equal(outputIn(cwd).text, 'cleaned up\n');
});
