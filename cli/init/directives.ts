/** Collects the configuration of a container's server: from its image's variables, its files and its arguments. */
import { posix } from 'node:path';
import { aclLineWords, contentLines } from '../../persistence/text-file.js';
import { countText } from '../../project/small-files.js';
import { asHashRule } from '../../project/value-sources.js';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { lineWords } from '../../protocol/split-words.js';
import { readCommandLine } from '../../server/config/command-line.js';
import { parameterNamed } from '../../server/config/parameters/table.js';
import type { ServiceContainer } from './container.js';
import { type ConfigLine, imageSettings } from './image-settings.js';
import { CHECK_SETTINGS, plainWords } from './shell.js';

/** The variables that may be meant for the server, apart from those that describe a cluster. */
const SERVER_VARIABLE = /^(?!\w+_(NODES|CLUSTER_(REPLICAS|CREATOR))$)(REDIS|VALKEY|SENTINEL)/;
/** What reading a file costs apart from its length. */
const FILE_OVERHEAD = 1000;

/** @param isImageScript - Whether the arguments go to the image's start script, and not directly to the server. */
export function linesOf(
  container: ServiceContainer,
  given: readonly string[],
  isImageScript: boolean,
): ConfigLine[] {
  const { service, variables } = container;
  const used = new Set<string>();
  const { args, lines: first } = isImageScript
    ? imageSettings(container, given, used)
    : { args: given, lines: [] as ConfigLine[] };
  const { file, lines: options, stdin } = readCommandLine(withEmptyPasswords(args).map(byteString));
  if (file !== undefined) first.push(['include', fromByteString(file)]);
  if (stdin) service.notes.add(`the settings on its standard input, ${CHECK_SETTINGS}`);
  const all = withIncludes(container, [...first, ...splitLines(container, options)]);
  const lines = withLogins(container, all);
  // A script may have passed the value on.
  const words = new Set([...all.flat(), ...args]);
  const isPassed = (value: string) =>
    words.has(value) || plainWords(value).every((one) => words.has(one));
  const ignored = [...variables].flatMap(([name, value]) =>
    SERVER_VARIABLE.test(name) && !used.has(name) && !isPassed(value) ? name : [],
  );
  for (const [name, value] of variables)
    if (
      /^(REDIS_ARGS|\w+_EXTRA_FLAGS)$/.test(name) &&
      !ignored.includes(name) &&
      /["'][^"'\s]/.test(value)
    )
      service.notes.add(`the quotes in ${name} are part of its values, as in the container`);
  if (ignored.length > 0)
    service.notes.add(`variables with no known effect on its image: ${ignored.join(', ')}`);
  return lines;
}

/** The values of the last line that begins with these words. */
export function valuesOf(lines: readonly ConfigLine[], ...start: string[]): string[] | undefined {
  const matches = (line: ConfigLine) =>
    start.every((word, i) => line[i]?.toLowerCase() === word.toLowerCase());
  return lines.findLast(matches)?.slice(start.length);
}

/** After an unset variable, `--requirepass` would take the next option as its value. */
function withEmptyPasswords(args: readonly string[]): string[] {
  return args.flatMap((word, i) => {
    const next = args[i + 1];
    const hasNoValue =
      next === undefined || (next.startsWith('--') && parameterNamed(next.slice(2)));
    return /^--(requirepass|masterauth|primaryauth)$/.test(word) && hasNoValue ? [word, ''] : word;
  });
}

function withIncludes(container: ServiceContainer, given: readonly ConfigLine[]): ConfigLine[] {
  const all: ConfigLine[] = [];
  let dir = '';
  const add = (lines: readonly ConfigLine[], including: readonly string[]) => {
    for (const line of lines) {
      const [name, value = ''] = line;
      if (name === 'dir') dir = inDirectory(dir, value);
      if (name !== 'include') all.push(line);
      if (name !== 'include' || value === '') continue;
      const pattern = inDirectory(dir, value);
      const matches = /[*?[]/.test(value) ? container.find(pattern) : [];
      for (const path of matches.length > 0 ? matches : [pattern]) {
        const text = including.includes(path) ? undefined : bytesOf(container, path);
        if (text !== undefined) add(splitLines(container, text), [...including, path]);
      }
    }
  };
  add(given, []);
  // The server opens its ACL file after it has changed to `dir`.
  return all.map((line) =>
    line[0] === 'aclfile' && line[1] ? ['aclfile', inDirectory(dir, line[1])] : line,
  );
}

/** Turns the ACL file into `user` lines. In Valkey, that file or a line for `default` overrides `requirepass`. */
function withLogins(container: ServiceContainer, given: readonly ConfigLine[]): ConfigLine[] {
  const [path] = valuesOf(given, 'aclfile') ?? [];
  const acl = path ? bytesOf(container, path) : undefined;
  const lines = given.filter(([name]) => name !== 'aclfile');
  if (acl) container.aclTexts.add(fromByteString(acl).trim());
  for (const { number, text } of contentLines(acl ?? '')) {
    const [keyword = '', ...words] = aclLineWords(text).map(fromByteString);
    if (/^(user|role)$/i.test(keyword)) lines.push([keyword.toLowerCase(), ...words]);
    else container.service.notes.add(`line ${number} of its ACL file is invalid`);
  }
  const [password = ''] = valuesOf(lines, 'requirepass') ?? [];
  const rules = lines.findLast(([name, user]) => name === 'user' && user === 'default');
  const isInForce = rules
    ? rules.includes(`>${password}`) || rules.includes(asHashRule(`>${password}`))
    : acl === undefined;
  if (password === '' || isInForce) return lines;
  container.service.notes.add('requirepass, which its ACL rules override');
  return lines.filter(([name]) => name !== 'requirepass');
}

function inDirectory(dir: string, path: string): string {
  return posix.isAbsolute(path) ? path : posix.join(dir, path);
}

function bytesOf(container: ServiceContainer, path: string): string | undefined {
  const text = container.read(path);
  // After a mistake in quoting, the path is followed by other arguments.
  if (text === undefined)
    container.service.notes.add(
      `${path.split(/\s/)[0]} was not found in the project, ${CHECK_SETTINGS}`,
    );
  return text && byteString(text);
}

function splitLines({ service }: ServiceContainer, bytes: string): ConfigLine[] {
  // Files may include one another many times.
  countText(bytes.length + FILE_OVERHEAD);
  return contentLines(bytes).flatMap(({ number, text }): ConfigLine[] => {
    const [name, ...values] = lineWords(text)?.map(fromByteString) ?? [];
    if (name !== undefined) return [[parameterNamed(name) ?? name.toLowerCase(), ...values]];
    service.notes.add(`line ${number} of its configuration has unbalanced quotes`);
    return [];
  });
}
