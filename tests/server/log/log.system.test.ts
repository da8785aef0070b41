import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync, renameSync } from 'node:fs';
import t from 'tap';
import { Log, type LogSettings } from '../../../server/log/log.js';
import { LogOutput, logFile } from '../../../server/log/output.js';
import { timeZone } from '../../../server/log/time-zone.js';

// Without this, times in the log would depend on the machine.
process.env.TZ = 'UTC';

const AT_MS = Date.UTC(2026, 10, 2, 3, 4, 5, 67);

interface Changeable {
  loglevel: LogSettings['loglevel'];
  logFormat: LogSettings['logFormat'];
  logTimestampFormat: LogSettings['logTimestampFormat'];
}

function startLog(role: 'primary' | 'replica' | 'child' | 'sentinel' = 'primary') {
  const lines: string[] = [];
  const settings: Changeable = {
    loglevel: 'notice',
    logFormat: 'legacy',
    logTimestampFormat: 'legacy',
  };
  const sink = { write: (line: string) => lines.push(line) };
  const log = new Log({ settings, now: () => AT_MS, role: () => role, pid: 42, sink });
  return { log, lines, settings };
}

t.test('a log line in the legacy format has PID, role, time and level', async (t) => {
  const { log, lines, settings } = startLog();
  settings.loglevel = 'debug';
  log.updateLevel();
  log.debug('one');
  log.verbose('two');
  log.notice('three %s %d');
  log.warning('four');
  t.strictSame(lines, [
    '42:M 02 Nov 2026 03:04:05.067 . one\n',
    '42:M 02 Nov 2026 03:04:05.067 - two\n',
    '42:M 02 Nov 2026 03:04:05.067 * three %s %d\n',
    '42:M 02 Nov 2026 03:04:05.067 # four\n',
  ]);
});

t.test('a log line names the role by a letter, or by a word in logfmt', async (t) => {
  for (const [role, letter, word] of [
    ['primary', 'M', 'primary'],
    ['replica', 'S', 'replica'],
    ['child', 'C', 'RDB/AOF'],
    ['sentinel', 'X', 'sentinel'],
  ] as const) {
    const { log, lines, settings } = startLog(role);
    settings.logTimestampFormat = 'milliseconds';
    log.notice('x');
    settings.logFormat = 'logfmt';
    log.notice('x');
    t.strictSame(lines, [
      `42:${letter} ${AT_MS} * x\n`,
      `pid=42 role=${word} timestamp="${AT_MS}" level=notice message="x"\n`,
    ]);
  }
});

t.test('log lines have the time in the format of log-timestamp-format', async (t) => {
  const { log, lines, settings } = startLog();
  settings.logTimestampFormat = 'iso8601';
  log.notice('x');
  t.strictSame(lines, ['42:M 2026-11-02T03:04:05.067+00:00 * x\n']);
});

t.test('a message with line breaks takes one line in the formats logfmt and json', async (t) => {
  const { log, lines, settings } = startLog();
  settings.loglevel = 'verbose';
  log.updateLevel();
  settings.logFormat = 'logfmt';
  log.verbose('a "b"\r\n\\c');
  settings.logFormat = 'json';
  log.verbose('a "b"\r\n\\c\x01é');
  t.strictSame(lines, [
    `pid=42 role=primary timestamp="02 Nov 2026 03:04:05.067" level=info message="a 'b'  \\c"\n`,
    '{"pid":42,"role":"primary","timestamp":"02 Nov 2026 03:04:05.067","level":"info",' +
      '"message":"a \\"b\\"\\r\\n\\\\c\\u0001é"}\n',
  ]);
});

t.test('loglevel filters all lines except those about signals', async (t) => {
  const { log, lines, settings } = startLog();
  log.verbose('hidden');
  t.equal(log.isEnabled('verbose'), false);
  log.raw('the logo');
  settings.loglevel = 'nothing';
  log.updateLevel();
  log.warning('hidden');
  log.raw('hidden');
  log.signal('Received SIGTERM scheduling shutdown...');
  t.strictSame(lines, [
    'the logo\n',
    '42:signal-handler (1793588645) Received SIGTERM scheduling shutdown...\n',
  ]);
});

t.test('a long log message is truncated to 1023 bytes', async (t) => {
  const { log, lines } = startLog();
  log.notice('é'.repeat(600));
  log.notice(`a${'é'.repeat(600)}`);
  t.strictSame(lines, [
    `42:M 02 Nov 2026 03:04:05.067 * ${'é'.repeat(511)}\n`,
    `42:M 02 Nov 2026 03:04:05.067 * a${'é'.repeat(511)}\n`,
  ]);
});

t.test('a log file that was renamed is created again', async (t) => {
  const path = `${t.testdir({})}/server.log`;
  const sink = logFile(path);
  sink.write('one\n');
  renameSync(path, `${path}.1`);
  sink.write('two\n');
  t.equal(readFileSync(path, 'utf8'), 'two\n');
  t.equal(readFileSync(`${path}.1`, 'utf8'), 'one\n');
  t.equal(existsSync(path), true);
  t.doesNotThrow(() => logFile('/nonexistent/server.log').write('lost\n'));
});

t.test('LogOutput buffers lines that cannot be written, and counts lost ones', async (t) => {
  let room = 3;
  let text = '';
  const output = new LogOutput((bytes) => {
    if (room === 0) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    const taken = bytes.subarray(0, room);
    room -= taken.length;
    text += Buffer.from(taken).toString('latin1');
    return taken.length;
  });
  output.onLost = (messages) => output.write(`${messages} lost\n`);
  output.write('first\n');
  t.equal(text, 'fir');
  const long = `${'x'.repeat(4 * 1024 * 1024)}\n`;
  for (const line of [long, 'a\n', 'b\n']) output.write(line);
  room = Number.POSITIVE_INFINITY;
  output.flush();
  output.write('last\n');
  t.ok(text === `first\n${long}2 lost\nlast\n`);
});

t.test('log lines have the local time when TZ is a POSIX rule', async (t) => {
  const lines: string[] = [];
  const log = new Log({
    settings: { loglevel: 'notice', logFormat: 'legacy', logTimestampFormat: 'iso8601' },
    now: () => AT_MS,
    role: () => 'primary',
    pid: 42,
    sink: { write: (line: string) => lines.push(line) },
    timeZone: timeZone({ TZ: '<+0330>-3:30' }),
  });
  log.notice('x');
  t.strictSame(lines, ['42:M 2026-11-02T06:34:05.067+03:30 * x\n']);
});

const JANUARY = Date.UTC(2026, 0, 15, 12) / 1000;
const JULY = Date.UTC(2026, 6, 15, 12) / 1000;
/** Hours east of UTC in January and in July. */
const RULES: readonly (readonly [TZ: string, january: number, july: number])[] = [
  ['', 0, 0],
  ['<+03>-3', 3, 3],
  [':<-0330>3:30', -3.5, -3.5],
  ['CET-1CEST,M3.5.0,M10.5.0/3', 1, 2],
  ['NZST-12NZDT,M9.5.0,M4.1.0/3', 13, 12],
  ['<-02>2<-01>,M3.5.0/-1,M10.5.0/0', -2, -1],
  ['IST-2IDT,M3.4.4/26,M10.5.0', 2, 3],
  ['EST5EDT,J60,J300/3:30', -5, -4],
  ['EST5EDT4,59,300', -5, -4],
  ['CET-1CEST', 1, 2],
  ['no zone', 0, 0],
];

t.test('timeZone reads TZ in all formats of POSIX', async (t) => {
  for (const [TZ, january, july] of RULES) {
    const offsetAt = timeZone({ TZ });
    t.strictSame([offsetAt(JANUARY) / 3600, offsetAt(JULY) / 3600], [january, july], TZ);
  }
});

t.test('summer time begins and ends on the second, in both hemispheres', async (t) => {
  for (const [TZ, date, hours] of [
    ['CET-1CEST,M3.5.0,M10.5.0/3', '2026-03-29T01:00Z', [1, 2]],
    ['CET-1CEST,M3.5.0,M10.5.0/3', '2026-10-25T01:00Z', [2, 1]],
    ['NZST-12NZDT,M9.5.0,M4.1.0/3', '2026-04-04T14:00Z', [13, 12]],
    ['NZST-12NZDT,M9.5.0,M4.1.0/3', '2026-09-26T14:00Z', [12, 13]],
  ] as const) {
    const hoursAt = (second: number) => timeZone({ TZ })(Date.parse(date) / 1000 + second) / 3600;
    t.strictSame([-1, 0].map(hoursAt), hours, date);
  }
});

/** The output of `date` for these times in a time zone; null without GNU date or time zone files. */
function datesOf(TZ: string, moments: readonly number[]): string[] | null {
  try {
    const input = moments.map((atSeconds) => `@${atSeconds}`).join('\n');
    const options = { env: { TZ }, input, encoding: 'utf8', stdio: 'pipe' } as const;
    return execFileSync('date', ['-f', '-', '+%FT%T'], options).trim().split('\n');
  } catch {
    return null;
  }
}

const BERLIN = '/usr/share/zoneinfo/Europe/Berlin';

t.test(
  'timeZone interprets TZ like date(1)',
  { skip: !existsSync(BERLIN) || !datesOf('UTC', [0]) },
  async (t) => {
    const ownFile = `${t.testdir()}/here`;
    copyFileSync(BERLIN, ownFile);
    const files = ['Europe/Dublin', ':Africa/Casablanca', 'Asia/Gaza', BERLIN, ownFile];
    // Every 111 hours and 7 minutes, for 25 years.
    const moments = Array.from({ length: 2000 }, (_, i) => 1_200_000_000 + i * 400_020);
    for (const TZ of [...RULES.map(([rule]) => rule), ...files]) {
      // The rule has no dates for summer time, so the system may use others.
      if (TZ === 'CET-1CEST') continue;
      const offsetAt = timeZone({ TZ });
      const dates = moments.map((atSeconds) => {
        return new Date((atSeconds + offsetAt(atSeconds)) * 1000).toISOString().slice(0, 19);
      });
      t.equal(dates.join(), datesOf(TZ, moments)?.join(), TZ);
    }
  },
);

t.test('with log-format json, every line is a record, also of signals and reports', async (t) => {
  const { log, lines, settings } = startLog();
  settings.logFormat = 'json';
  const awkward = 'a "quote", %s, \\, \u0000 and\na line end';
  log.notice(awkward);
  log.raw(`\n${'long '.repeat(500)}report`);
  log.signal('Received SIGTERM');
  const records = lines
    .join('')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  t.strictSame(
    records.map(({ level, message }) => [level, message]),
    [
      ['notice', awkward],
      ['notice', `${'long '.repeat(500)}report`],
      ['warning', 'Received SIGTERM'],
    ],
  );
  t.strictSame(Object.keys(records[0]), ['pid', 'role', 'timestamp', 'level', 'message']);
});
