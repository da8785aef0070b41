/** Reads what the Dockerfile of a service adds to its base image. */
import { existsSync } from 'node:fs';
import { basename, posix, resolve } from 'node:path';
import { interpolate } from '../../project/env-syntax.js';
import { isFile } from '../../project/small-files.js';
import { expandGlob } from '../../server/config/path-glob.js';
import type { ComposeService, Mount } from './service.js';
import { CHECK_SETTINGS, splitCommand } from './shell.js';

/** One stage, including those that it is based on. */
export interface Dockerfile {
  readonly image?: string;
  directory?: string;
  entrypoint?: string[];
  command?: string[];
  hasRun?: boolean;
  /** Whether `command` is from an earlier stage, so that ENTRYPOINT removes it. */
  inheritsCommand?: boolean;
  /** The values of ARG, which the container does not see. */
  readonly args: Map<string, string>;
  readonly variables: Map<string, string>;
  readonly mounts: Mount[];
}

const FLAGS = /^(--\S+\s+)+/;
const ARCHIVE = /\.(tar(\.\w+)?|tgz)$/;

type Instruction = readonly [name: string, text: string];

/** The stage that Compose builds. Empty if the service has no Dockerfile. */
export function readDockerfile(service: ComposeService): Dockerfile {
  // The arguments before the first FROM.
  const globals = new Map<string, string>();
  let stage: Dockerfile = { args: globals, variables: new Map(), mounts: [] };
  const context = service.buildContext();
  if (context === undefined) return stage;
  const given = service.pairs('build', 'args');
  const target = service.text('build', 'target').toLowerCase();
  const stages = new Map<string, Dockerfile>();
  for (const [name, text] of instructionsOf(service, context)) {
    if (name === 'FROM' && stages.has(target)) break;
    const words = wordsOf(text, (key) =>
      name === 'FROM' ? globals.get(key) : (stage.variables.get(key) ?? stage.args.get(key)),
    );
    if (name === 'FROM') {
      const [image = '', , label] = words;
      const base = stages.get(image.toLowerCase()) ?? {
        image,
        args: new Map(),
        variables: new Map(),
        mounts: [],
      };
      stage = { ...structuredClone(base), inheritsCommand: true };
      if (label) stages.set(label.toLowerCase(), stage);
    } else if (name === 'ARG') {
      for (const [key = '', usual] of words.map((word) => word.split(/=(.*)/s)))
        stage.args.set(key, given.get(key) ?? usual ?? globals.get(key) ?? '');
    } else apply(stage, [name, text], words, context);
  }
  if (stage.hasRun) service.notes.add(`the RUN lines of its Dockerfile, ${CHECK_SETTINGS}`);
  if (target && !stages.has(target)) service.notes.add(`its build target ${target} is missing`);
  return stage;
}

function instructionsOf(service: ComposeService, context: string): Instruction[] {
  const path = resolve(context, service.text('build', 'dockerfile') || 'Dockerfile');
  const text =
    service.text('build', 'dockerfile_inline') || (isFile(path) ? service.readFile(path) : '');
  if (text === '') service.notes.add(`its Dockerfile was not found, ${CHECK_SETTINGS}`);
  const joined = text.replace(/^[ \t]*(#.*)?\n/gm, '').replace(/\\[ \t]*\n/g, '');
  const lines = joined.matchAll(/^[ \t]*(\w+)[ \t]+(.*)/gm);
  return [...lines].map(([, name = '', rest = '']) => [name.toUpperCase(), rest]);
}

/** Without the flags. A dollar sign is literal in single quotes and after a backslash. */
function wordsOf(text: string, lookUp: (name: string) => string | undefined): string[] {
  const escaped = text
    .replace(FLAGS, '')
    .replace(/"(?:\\.|[^"\\])*"|'[^']*'|\\./g, (part) =>
      part.replace(part.startsWith("'") ? /\$/g : /\\\$/g, () => '$$'),
    );
  return splitCommand(escaped).map((word) => interpolate(word, lookUp));
}

function apply(
  stage: Dockerfile,
  [name, text]: Instruction,
  words: string[],
  context: string,
): void {
  const [first = '', ...others] = words;
  const inImage = (target = '') => posix.resolve(stage.directory ?? '/data', target);
  if (name === 'WORKDIR') stage.directory = inImage(first);
  else if (name === 'RUN') stage.hasRun = true;
  else if (name === 'CMD') {
    stage.command = listOf(text) ?? ['sh', '-c', text];
    stage.inheritsCommand = false;
  } else if (name === 'ENTRYPOINT') {
    stage.entrypoint = listOf(text) ?? ['sh', '-c', text];
    if (stage.inheritsCommand) stage.command = [];
  } else if (name === 'ENV') {
    const pairs = first.includes('=')
      ? words.map((word) => word.split(/=(.*)/))
      : [[first, others.join(' ')]];
    for (const [key = '', value = ''] of pairs) stage.variables.set(key, value);
  } else if (name === 'COPY' || name === 'ADD') {
    const paths = listOf(text.replace(FLAGS, '')) ?? words;
    const given = paths.pop() ?? '';
    const target = inImage(given);
    const isDirectory = given.endsWith('/') || target === inImage('.');
    for (const path of paths) {
      const isUnpacked = name === 'ADD' && ARCHIVE.test(path);
      const isLocal = !isUnpacked && !text.includes('--from=') && !path.includes('://');
      const pattern = resolve(context, `./${path}`);
      const matches = isLocal && /[*?[]/.test(path) ? expandGlob(pattern, () => {}) : [];
      for (const source of matches.length > 0 ? matches : [pattern]) {
        // A URL's query may have a token.
        const inner = posix.join(target, basename(source).replace(/\?.*/, ''));
        const isOneFile =
          isLocal && existsSync(source) ? isFile(source) : !isUnpacked && /\.\w+$/.test(inner);
        // The image may have a directory at the target.
        const targets = isOneFile ? (isDirectory ? [inner] : [target, inner]) : [target];
        for (const one of targets)
          stage.mounts.push({ target: one, isCopy: true, ...(isLocal && { source }) });
      }
    }
  }
}

/** Undefined if the instruction is not in JSON. */
function listOf(text: string): string[] | undefined {
  try {
    return (JSON.parse(text) as unknown[]).map(String);
  } catch {
    return undefined;
  }
}
