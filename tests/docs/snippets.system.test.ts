/**
 * Runs the code blocks of each page in order, in a project that has the packed package. The rules are in docs/development/testing.md.
 * Pages that use Valkey's programs wait for servers, and are left to the long run. `PAGE=docs/security.md` runs one page.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { transformSync } from 'esbuild';
import t, { type Test } from 'tap';
import { LONG_RUN_ONLY } from '../helpers/long-run.js';
import { lockedProject, offline, pack, projectWith, ROOT, USER_ENV } from '../helpers/packed.js';
import { freePorts } from '../helpers/ports.js';
import { needsOwnNetwork, needsPython, OWN_NETWORK, PYTHON } from '../helpers/project.js';
import { findReference } from '../helpers/reference.js';
import { type Block, blocksOf, PAGES, read } from './pages.js';

const SCRIPTS = ['js', 'ts', 'javascript', 'typescript', 'mjs'];
const SHELLS = ['sh', 'bash', 'shell'];
/** The ports that pages may use: the first of a range, and their number. */
const PORTS = [
  [6379, 21],
  [7000, 20],
  [8000, 10],
  [26_379, 11],
];
/** This page uses other tools, and the default port. It gets its own packages and network. */
const RECIPES = 'docs/recipes.md';
const PAGE_TIMEOUT_MS = 300_000;
const STARTS_SERVER =
  /(?<=^(?:\w+=\S* )*)(?:valkey-ts|npm start(?: --)?|(valkey-server|valkey-sentinel))(?= |$)/;

const markOf = ({ marks }: Block, name: string) =>
  marks
    .find((mark) => mark.startsWith(name))
    ?.slice(name.length)
    .trim();
const isRun = (block: Block) =>
  !markOf(block, 'not run:') &&
  (markOf(block, 'file:') !== undefined || [...SCRIPTS, ...SHELLS].includes(block.language));
const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`;

/** Returns a function that replaces the ports in a text by free ones. */
async function mapPorts(): Promise<(text: string) => string> {
  const ports = new Map<string, string>();
  for (const [first, count] of PORTS) {
    const free = await freePorts(count);
    for (let i = 0; i < count; i++) ports.set(`${first + i}`, `${free + i}`);
  }
  return (text) => text.replace(/\b\d{4,5}\b/g, (number) => ports.get(number) ?? number);
}

/** Turns the comments `// => value` and `// rejects: message` into assertions. */
function moduleOf(code: string): string {
  const checked = code
    .replace(/^( *const (\w+) = .*;) +\/\/ => (.*)$/gm, '$1 __assert.deepStrictEqual($2, $3);')
    .replace(/^(.*); +\/\/ => (.*)$/gm, '__assert.deepStrictEqual($1, $2);')
    .replace(/^(.*); +\/\/ rejects: (.*)$/gm, (_, call, message) => {
      const fits = `(error) => error.message.startsWith(${JSON.stringify(message)})`;
      return `await __assert.rejects(async () => ${call}, ${fits});`;
    });
  if (/\/\/ (=>|rejects:) /.test(checked)) throw new Error(`A result is not checked in:\n${code}`);
  const text = `import __assert from 'node:assert'; ${checked}`;
  const { code: plain } = transformSync(text, { loader: 'ts', target: 'node26' });
  // A snippet need not close what it has opened, unless it is a test file.
  return /^(test|describe)\(/m.test(code) ? plain : `${plain}\nprocess.exit();`;
}

/** The commands of a shell block. A command goes on after a backslash, in a here document, and in a loop. */
function commandsOf(code: string): string[] {
  const commands: string[] = [];
  const isOpen = (text: string) => {
    const count = (pattern: RegExp) => text.match(pattern)?.length ?? 0;
    const end = /<<-?'?([A-Z]+)'?/.exec(text)?.[1];
    if (end !== undefined) return !text.endsWith(`\n${end}`);
    return /(\\|\||&&)$/.test(text) || count(/; (do|then)\b/g) > count(/(^ *|; )(done|fi)\b/gm);
  };
  for (const line of code.split('\n')) {
    if (commands.length > 0 && isOpen(commands.at(-1))) commands.push(`${commands.pop()}\n${line}`);
    else if (!/^\s*(#|$)/.test(line)) commands.push(line);
  }
  return commands;
}

function lineOf(given: string): string {
  const [, text = given, expected] = /^(.*?)\s+# => (.*)$/s.exec(given) ?? [];
  const command = text.replace(STARTS_SERVER, (_, valkey = 'valkey-ts') => `__serve ${valkey}`);
  if (expected === undefined) return `__run ${quoted(command)}`;
  return `__expect ${quoted(command)} ${quoted(expected)}`;
}

/** Writes the files of the blocks, and returns the shell script that runs all of them. */
function scriptOf(blocks: readonly Block[], folder: string, mapped: (text: string) => string) {
  const lines = [
    `__out=${quoted(join(folder, '.snippets/out'))} __default_port=${mapped('6379')}`,
    readFileSync(join(ROOT, 'tests/docs/snippets.sh'), 'utf8'),
  ];
  mkdirSync(join(folder, '.snippets'));
  let module = '';
  for (const [i, block] of blocks.entries()) {
    const [code, name] = [mapped(block.code), markOf(block, 'file:')];
    lines.push(`__place=${block.place}`);
    if (name !== undefined) {
      lines.push(`mkdir -p ${quoted(dirname(name))}; printf %s ${quoted(code)} >${quoted(name)}`);
    } else if (SHELLS.includes(block.language)) lines.push(...commandsOf(code).map(lineOf));
    else {
      module += code;
      const next = blocks
        .slice(i + 1)
        .find((one) => SCRIPTS.includes(one.language) && markOf(one, 'file:') === undefined);
      if (next?.marks.includes('continues')) continue;
      writeFileSync(join(folder, `.snippet-${i}.mjs`), moduleOf(module));
      lines.push(`__run ${quoted(`node .snippet-${i}.mjs`)}`);
      module = '';
    }
  }
  return lines.join('\n');
}

/** Runs blocks in a new project, and then stops the servers that they have started. */
async function runBlocks(t: Test, blocks: readonly Block[], isRecipe: boolean): Promise<void> {
  const folder = isRecipe ? lockedProject(t, 'recipes', tarball) : projectWith(t, tarball);
  const mapped = isRecipe ? String : await mapPorts();
  writeFileSync(join(folder, 'valkey.conf'), mapped(read('valkey.conf')));
  writeFileSync(join(folder, '.page.sh'), scriptOf(blocks, folder, mapped));
  const programs = [join(folder, 'node_modules/.bin'), dirname(process.execPath)];
  if (reference !== null) programs.push(dirname(reference.cli));
  if (isRecipe) programs.push(dirname(PYTHON));
  const env = { ...USER_ENV, PATH: [...programs, process.env.PATH].join(delimiter) };
  const stdio = ['ignore', 'pipe', 'pipe'];
  const [file, ...args] = [...(isRecipe ? OWN_NETWORK : []), 'bash', '.page.sh'];
  const shell = spawn(file, args, { cwd: folder, detached: true, env, stdio });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr]) {
    stream.on('data', (text) => {
      output += text;
    });
  }
  const stopAll = () => {
    try {
      process.kill(-shell.pid, 'SIGKILL');
    } catch {
      // The page has left nothing running.
    }
  };
  const timer = setTimeout(stopAll, PAGE_TIMEOUT_MS);
  shell.once('exit', stopAll);
  process.once('exit', stopAll);
  const [code] = await once(shell, 'close');
  clearTimeout(timer);
  process.off('exit', stopAll);
  t.equal(code, 0, `${blocks.length} blocks from ${blocks[0].place} on`, { output });
}

const reference = findReference();
const tarball = pack(t);
const { PAGE } = process.env;
t.jobs = 2;
for (const page of PAGE === undefined ? PAGES : [PAGE]) {
  const parts: Block[][] = [[]];
  for (const block of blocksOf(page)) {
    if (block.marks.includes('fresh')) parts.push([]);
    if (isRun(block)) parts.at(-1).push(block);
  }
  const blocks = parts.flat();
  if (blocks.length === 0) continue;
  const needsValkey = blocks.some(({ code }) => /\bvalkey-(cli|server|benchmark|check)/.test(code));
  const skip =
    page === RECIPES
      ? (!PAGE && LONG_RUN_ONLY.skip) || needsOwnNetwork().skip || needsPython().skip || offline()
      : needsValkey &&
        (reference === null ? 'Valkey is not on this machine' : !PAGE && LONG_RUN_ONLY.skip);
  t.test(`The snippets of ${page} run as written`, { skip }, async (t) => {
    for (const part of parts.filter(({ length }) => length > 0))
      await runBlocks(t, part, page === RECIPES);
  });
}
