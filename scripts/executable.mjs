// Makes dist/executable/valkey-ts: a copy of Node with the program inside, by Node's single executable applications.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

const USAGE = `Options:
  --node FILE          the Node to put inside, for this system; default: the one that runs this
  --node-license FILE  its license; default: the one that was installed with it
  --output FILE        default: dist/executable/valkey-ts`;
/** Node looks for a program inside itself when the digit after this text is 1. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
/** The libraries that every Linux with glibc has, or gets from a package of the C++ runtime. */
const SYSTEM_LIBRARY = /^(linux-vdso|ld-|lib(c|m|dl|rt|pthread|stdc\+\+|gcc_s|atomic)[.-])/;
/** Makes the executable look like the folder of its files, as runtime/own-files.ts expects of `__filename`. */
const AS_IN_A_FOLDER = "__filename = require('node:path').join(process.execPath, 'main.js');";
/** The environment of a user's start: V8 refuses code that was compiled with other flags. */
const env = { ...process.env, NODE_OPTIONS: '' };

/** Common requests, whose compiled code the executable includes. The server keeps it while `BLPOP` waits. */
const REQUESTS =
  `HELLO 3; CLIENT SETINFO LIB-NAME a; PING; INFO; SET a 1 EX 9; GET a; INCR a; EXPIRE a 9; MGET a; EXISTS a; MULTI;
  HSET h a 1; HGETALL h; LPUSH l a; RPOP l; SADD s a; ZADD z 1 a; ZRANGE z 0 1 WITHSCORES; XADD x * a 1; PUBLISH a a; EXEC;
  EVAL "return redis.call('DEL', KEYS[1])" 1 a; BLPOP l 1.5; SHUTDOWN`.split(/;\s+/);

class Refused extends Error {}

const run = (program, ...args) =>
  execFileSync(program, args, { encoding: 'utf8', env, stdio: 'pipe' }).trim();

function readOptions() {
  const text = /** @type {const} */ ({ type: 'string', multiple: false });
  const options = { node: text, 'node-license': text, output: text };
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    throw new Refused(`${error.message}\n${USAGE}`);
  }
}

/** Returns the path of the Node that a command runs, if that can hold a program. */
function checkNode(command) {
  let facts;
  try {
    const probe = 'JSON.stringify([process.execPath, process.versions.node])';
    facts = JSON.parse(run(command, '-p', probe));
  } catch {
    throw new Refused(`${command} is no Node that runs on this system`);
  }
  const [path, version] = facts;
  const { engines } = JSON.parse(readFileSync('package.json', 'utf8'));
  if (version.localeCompare(engines.node.slice('>='.length), 'en', { numeric: true }) < 0)
    throw new Refused(`it needs Node ${engines.node}, but ${path} is ${version}`);
  if (!readFileSync(path).includes(`${FUSE}:0`)) {
    throw new Refused(
      `${path} would not stand alone: its code is in a shared library, as in the builds of conda-forge and Debian. ` +
        'Name a Node from nodejs.org with --node',
    );
  }
  return path;
}

function warnOfLibraries(node) {
  if (process.platform !== 'linux' || !existsSync('/usr/bin/ldd')) return;
  const names = run('ldd', node)
    .split('\n')
    .map((line) => basename(line.trim().split(' ')[0]));
  const others = names.filter((name) => !SYSTEM_LIBRARY.test(name));
  if (others.length > 0)
    console.warn(`Warning: the executable does not stand alone. It needs ${others.join(', ')}`);
}

function licenseOf(node, given) {
  const usual = ['LICENSE', '../LICENSE', '../share/doc/nodejs/LICENSE'].map((path) =>
    join(dirname(realpathSync(node)), path),
  );
  const path = (given === undefined ? usual : [given]).find((one) => existsSync(one));
  if (path === undefined)
    throw new Refused(
      `the license of ${node} is not at ${given ?? usual.join(', ')}. Name it with --node-license`,
    );
  return readFileSync(path, 'utf8');
}

/** Starts the program in `folder` once, with all that a start may load, and sends it requests, so that it keeps its compiled code there. */
async function compileWith(node, folder) {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (probe.address());
  await new Promise((done) => probe.close(done));
  const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--bundle'];
  const server = spawn(node, ['main.js', ...args], {
    cwd: folder,
    env,
    timeout: 60_000,
    killSignal: 'SIGKILL',
  });
  const ended = once(server, 'close');
  let log = '';
  server.stderr.on('data', (text) => (log += text));
  server.stdout.on('data', (text) => {
    const wasReady = log.includes('Ready to accept');
    log += text;
    if (!wasReady && log.includes('Ready to accept'))
      connect(port, '127.0.0.1')
        .on('error', () => {})
        .write(`${REQUESTS.join('\r\n')}\r\n`);
  });
  if ((await ended)[0] !== 0) throw new Refused(`the program does not start with ${node}:\n${log}`);
}

/** Puts the files of `folder` into a copy of Node. */
function inject(node, folder, output) {
  const main = join(folder, 'main.js');
  const names = readdirSync(folder).filter((name) => !/^main\.js|\.(map|json)$/.test(name));
  const assets = Object.fromEntries(names.map((name) => [name, join(folder, name)]));
  writeFileSync(
    main,
    readFileSync(main, 'utf8').replace(/^#!.*\n'use strict';/, `'use strict'; ${AS_IN_A_FOLDER}`),
  );
  const settings = join(folder, 'sea.json');
  const execArgv = ['--disable-sigusr1'];
  const config = { main, assets, execArgv, disableExperimentalSEAWarning: true, output };
  writeFileSync(settings, JSON.stringify(config));
  run(node, '--build-sea', settings);
  if (process.platform === 'darwin') run('codesign', '--force', '--sign', '-', output);
}

async function makeExecutable(folder) {
  const options = readOptions();
  // npm runs this in the clone, wherever it was called.
  const given = (path) => path && resolve(process.env.INIT_CWD ?? '.', path);
  const node = checkNode(
    /[\\/]/.test(options.node ?? '') ? given(options.node) : (options.node ?? process.execPath),
  );
  const license = licenseOf(node, given(options['node-license']));
  const output =
    given(options.output) ??
    resolve(`dist/executable/valkey-ts${process.platform === 'win32' ? '.exe' : ''}`);
  cpSync('dist/bundle', folder, {
    recursive: true,
    filter: (path) => !basename(path).includes('.cache'),
  });
  writeFileSync(join(folder, 'LICENSES.txt'), `\nNode.js\n\n${license}`, { flag: 'a' });
  await compileWith(node, folder);
  // A server may be running from the file that this one replaces.
  const unfinished = join(dirname(output), `unfinished-${basename(output)}`);
  mkdirSync(dirname(output), { recursive: true });
  try {
    inject(node, folder, unfinished);
    const version = run(unfinished, '--version');
    renameSync(unfinished, output);
    console.log(`${output}, ${Math.round(statSync(output).size / 2 ** 20)} MB\n${version}`);
  } finally {
    rmSync(unfinished, { force: true });
  }
  warnOfLibraries(node);
}

const folder = mkdtempSync(join(tmpdir(), 'valkey-ts-executable-'));
try {
  await makeExecutable(folder);
} catch (error) {
  if (!(error instanceof Refused)) throw error;
  console.error(`Cannot make the executable: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
