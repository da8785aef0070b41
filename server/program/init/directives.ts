/** Collects the configuration of a container's server: from its image's variables, its files and its arguments. */
import { contentLines } from '../../../persistence/text-file.js';
import { byteString, fromByteString } from '../../../protocol/bytes/bytes.js';
import { readCommandLine } from '../../config/command-line.js';
import { splitWords } from '../../config/parameters/quoting.js';
import { parameterNamed } from '../../config/parameters/table.js';
import type { ServiceContainer } from './container.js';
import { type ConfigLine, imageSettings } from './image-settings.js';
import { CHECK_SETTINGS, plainWords } from './shell.js';

/** The variables that may be meant for the server, apart from those that describe a cluster. */
const SERVER_VARIABLE = /^(?!\w+_(NODES|CLUSTER_(REPLICAS|CREATOR))$)(REDIS|VALKEY|SENTINEL)/;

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
  const lines = withIncludes(container, [...first, ...splitLines(container, options)]);
  // A script may have passed the value on.
  const words = new Set([...lines.flat(), ...args]);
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

/** An ACL file counts as included, because its lines are `user` directives. */
function withIncludes(
  container: ServiceContainer,
  lines: readonly ConfigLine[],
  seen = new Set<string>(),
): ConfigLine[] {
  return lines.flatMap((line) => {
    const [name, path = ''] = line;
    if (name !== 'include' && name !== 'aclfile') return [line];
    if (path === '' || seen.has(path)) return [];
    seen.add(path);
    const text = container.read(path);
    // After a mistake in quoting, the path is followed by other arguments.
    if (text === undefined)
      container.service.notes.add(
        `${path.split(/\s/)[0]} was not found in the project, ${CHECK_SETTINGS}`,
      );
    return withIncludes(container, splitLines(container, byteString(text ?? '')), seen);
  });
}

function splitLines({ service }: ServiceContainer, bytes: string): ConfigLine[] {
  return contentLines(bytes).flatMap(({ number, text }): ConfigLine[] => {
    const [name, ...values] = splitWords(text)?.map(fromByteString) ?? [];
    if (name !== undefined) return [[parameterNamed(name) ?? name.toLowerCase(), ...values]];
    service.notes.add(`line ${number} of its configuration has unbalanced quotes`);
    return [];
  });
}
