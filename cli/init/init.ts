/** `valkey-ts init`: writes `valkey-ts.config.json` from the project's Compose file. */
import { existsSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { Command } from 'commander';
import { cleanText } from '../../persistence/text-file.js';
import { PROJECT_FILE } from '../../project/directories.js';
import { shellWord } from '../../project/invocation.js';
import { MAX_BYTES } from '../../project/small-files.js';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { ComposeProject, DEFAULT_NAMES } from './compose-project.js';
import { candidatesIn, commandsFor, isNodeProject } from './next-steps.js';
import { groupNotes } from './notes.js';
import { translate } from './translate.js';

const ABOUT_COMMAND = 'COMMAND runs your tests, and must not start the containers.';

/**
 * @param args - The arguments after `init`.
 * @returns The exit code.
 */
export async function init(args: readonly string[]): Promise<number> {
  const program = new Command('valkey-ts init')
    .description(
      `Writes ${PROJECT_FILE} from the Redis and Valkey services of a Compose file or a GitHub workflow. See docs/exec.md.`,
    )
    .argument(
      '[FILE...]',
      'later files override earlier ones, and - is standard input (default: compose.yaml or docker-compose.yml, and its override file)',
    )
    .option(
      '--env-file <FILE>',
      'read the variables from this file instead of .env; may be repeated',
      (file, earlier: string[] = []) => [...earlier, file],
    )
    .helpOption('-h, --help', 'print this help and exit')
    .showHelpAfterError('Usage: valkey-ts init [--env-file FILE] [FILE ...]')
    .parse([...args], { from: 'user' });
  try {
    return await writeProjectFile(program.args, program.opts().envFile);
  } catch (error) {
    process.stderr.write(`valkey-ts: ${(error as Error).message}\n`);
    return 1;
  }
}

/** @returns The exit code. */
async function writeProjectFile(
  given: readonly string[],
  envFiles: string[] | undefined,
): Promise<number> {
  if (existsSync(PROJECT_FILE))
    throw new Error(`${PROJECT_FILE} already exists. Move or delete it first`);
  const input = given.includes('-') ? await readInput() : undefined;
  const project = new ComposeProject(given, process.cwd(), process.env, { envFiles, input });
  const isNode = isNodeProject(process.cwd());
  const { found, invented, json, notes, sources } = await translate(project, !isNode);
  const files = [...project.files.keys()]
    .map((path) => relative('.', path).replace(/^-$/, 'standard input'))
    .join(', ');
  printSection(`Found in ${files}:`, found);
  printSection('Not translated, or changed:', groupNotes(notes));
  const { program, test } = commandsFor('.', found.length > 0);
  if (found.length === 0) {
    const reason = files
      ? `Found no Redis or Valkey server in ${files}`
      : `This directory has no ${DEFAULT_NAMES.join(' or ')}`;
    process.stderr.write(`valkey-ts: ${reason}\n`);
    const others = (await candidatesIn('.')).filter((path) => !project.files.has(resolve(path)));
    printSection(
      'Other files have a server. To read one, run:',
      others.map((path) => `${program} init ${shellWord(path)}`),
    );
    printSection('For one server with the default settings, exec needs no file:', [
      test,
      ABOUT_COMMAND,
    ]);
    return 1;
  }
  writeFileSync(PROJECT_FILE, json, { flag: 'wx' });
  process.stdout.write(`Wrote ${PROJECT_FILE}.\n`);
  if (isNode)
    printSection('It has "listen": false, because all clients seem to run in Node:', [
      'Tests are redirected, so they can run beside up. For clients in other languages, set it to true.',
    ]);
  printSection('Each run reads its secrets from:', sources);
  printSection(
    'Some secrets cannot be read where the container gets them. Set these in .env or in the environment:',
    [...invented].map(([name, meaning]) => `${name}: ${meaning}`),
  );
  printSection('Stop those containers. For development, run:', [`${program} up -d`]);
  printSection('For the tests, run:', [test, ABOUT_COMMAND]);
  return 0;
}

async function readInput(): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > MAX_BYTES)
      throw new Error('Cannot read standard input: it is larger than 1 MB');
  }
  return fromByteString(cleanText(bytes));
}

function printSection(title: string, lines: readonly string[]): void {
  if (lines.length > 0) process.stdout.write(`${[title, ...lines].join('\n  ')}\n`);
}
