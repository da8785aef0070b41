/** Works out which commands the container of a service would run, and which files they would see. */
import { join, posix, relative, sep } from 'node:path';
import shell from 'shell-quote';
import { interpolate, UNKNOWN } from '../../project/env-syntax.js';
import { imageParts, serverImage } from '../../project/images.js';
import { countText, isFile, MAX_BYTES } from '../../project/small-files.js';
import { expandGlob, isPathMatch } from '../../server/config/path-glob.js';
import { withoutGuesses } from './conditions.js';
import { readDockerfile } from './dockerfile.js';
import type { ComposeService, Mount } from './service.js';
import {
  CHECK_SETTINGS,
  commandsOf,
  plainWords,
  type ShellCommand,
  splitCommand,
} from './shell.js';

const SHELL = /^(ba|a|da)?sh$/;
/** Words that precede a command. */
const PREFIX = /^(exec|env|export|then|else|do|tini|dumb-init|--|\{|\w+=.*)$/s;
/** Programs that run the command in their arguments. */
export const WRAPPER = /(^|\/)(gosu|su-exec|setpriv|nohup|tini|dumb-init)$|\.sh$/;
/** The scripts that the server's images put before their command. */
const ENTRYPOINT = /docker-entrypoint\.sh$|^\/opt\/bitnami\/\S+\/entrypoint\.sh$/;
/** The usual names of an RDB file, and of the parts of an AOF. */
export const DATA_FILE = /\.(rdb|aof)(\.\w+)?$|(^|[/\\])appendonlydir\/?$/;
const MAX_SCRIPTS = 16;
const MAX_SCRIPT_LENGTH = 50_000;

export class ServiceContainer {
  readonly service: ComposeService;
  readonly image: string;
  readonly variables: Map<string, string>;
  /** The words of each command, including those in scripts. The program is empty if the image chooses it. */
  readonly commands: string[][] = [];
  /** What the image's entrypoint has started, and the variables that it saw. Undefined if it does not run. */
  entered: { words: readonly string[]; variables: ReadonlyMap<string, string> } | undefined;
  readonly mounts: Mount[];
  readonly directory: string;
  /** The texts that its servers read as an ACL file. */
  readonly aclTexts = new Set<string>();
  private readonly written = new Map<string, string>();
  private scripts = 0;

  constructor(service: ComposeService) {
    const built = readDockerfile(service);
    this.service = service;
    this.image = built.image ?? service.text('image');
    this.variables = new Map([...built.variables, ...service.environment()]);
    this.mounts = [...built.mounts, ...service.mounts()];
    this.directory = service.text('working_dir') || (built.directory ?? '/data');
    const isServer = serverImage(this.image) !== undefined;
    const given = service.command('entrypoint');
    const entrypoint = given ?? built.entrypoint ?? (isServer ? ['docker-entrypoint.sh'] : []);
    const usual = this.image.includes('bitnami') ? ['/run.sh'] : [''];
    // A new entrypoint also removes the command that the image had before.
    const inherited = given ? [] : (built.command ?? (built.entrypoint ? [] : usual));
    const command = service.command('command');
    this.follow({ words: [...entrypoint, ...(command?.length ? command : inherited)] });
  }

  /** The text of a file in the container; undefined if the project does not provide it. */
  read(path: string): string | undefined {
    const absolute = posix.resolve(this.directory, path);
    if (this.written.has(absolute)) return this.written.get(absolute);
    for (const { target, source, content } of this.mounts.toReversed()) {
      const inner = posix.relative(target, absolute);
      if (inner === '' && content !== undefined) return content;
      if (source === undefined || inner.startsWith('..')) continue;
      const file = join(source, inner);
      if (isFile(file)) return this.service.readFile(file);
    }
    return undefined;
  }

  /** The files of the project that match a pattern, as sorted paths in the container. */
  find(pattern: string): string[] {
    const absolute = posix.resolve(this.directory, pattern);
    const inDirectories = this.mounts.flatMap(({ source, target }) => {
      const inner = posix.relative(target, absolute);
      if (source === undefined || inner.startsWith('..')) return [];
      return expandGlob(join(source, inner), () => {}).map((file) =>
        posix.join(target, relative(source, file).replaceAll(sep, '/')),
      );
    });
    const single = [...this.written.keys(), ...this.mounts.map(({ target }) => target)];
    const all = new Set([...inDirectories, ...single.filter((one) => isPathMatch(absolute, one))]);
    return [...all].filter((path) => this.read(path) !== undefined).sort();
  }

  private follow({ words: all, input, output }: ShellCommand): void {
    const words = [...all];
    while (PREFIX.test(words[0] ?? '')) {
      const [name = '', value] = (words.shift() as string).split(/=(.*)/s);
      if (value !== undefined) this.variables.set(name, value);
    }
    const [path, ...args] = words;
    if (path === undefined) return;
    const program = posix.basename(path);
    const operands = args.filter((word) => !/^(-\w+|pipefail)$/.test(word));
    const [first = '', second = ''] = operands;
    if (program === 'for') this.variables.set(first, UNKNOWN);
    if (program === 'cp') this.copy(first, second);
    if (output) this.write(output.path, input ?? this.outputOf(program, args), output.appends);
    const script = path.endsWith('.sh')
      ? (this.read(path) ?? this.read(`/usr/local/bin/${path}`))
      : undefined;
    const entry = WRAPPER.test(path) ? words.findIndex((word) => ENTRYPOINT.test(word)) : -1;
    if (SHELL.test(program) && args.some((word) => /^-\w*c\w*$/.test(word)))
      this.followScript(first, args.slice(args.indexOf(first) + 2));
    else if (SHELL.test(program)) this.follow({ words: args.slice(args.indexOf(first)) });
    else if (script !== undefined) this.followScript(script, args);
    else if (entry >= 0 && serverImage(this.image)) this.enter(words.slice(entry + 1));
    else this.commands.push(words);
  }

  /** Does what the image's entrypoint does. */
  private enter(args: readonly string[]): void {
    const takesFlags =
      imageParts(this.image).name.startsWith('valkey') && !this.image.includes('bitnami');
    const words = [
      ...(/^-|\.conf$/.test(args[0] ?? '') ? [''] : []),
      ...args,
      ...plainWords(takesFlags ? this.variables.get('VALKEY_EXTRA_FLAGS') : ''),
    ];
    this.entered = { words, variables: new Map(this.variables) };
    this.follow({ words });
  }

  private followScript(script: string, args: readonly string[]): void {
    if (++this.scripts > MAX_SCRIPTS || script.length > MAX_SCRIPT_LENGTH)
      return void this.service.notes.add(
        `scripts that are too long or too many, ${CHECK_SETTINGS}`,
      );
    countText(0, script.length);
    const substitute = (command: string) => {
      const [program = '', ...operands] = splitCommand(command);
      return (program === 'cat' && this.outputOf(program, operands)?.trimEnd()) || UNKNOWN;
    };
    const text = script.replace(/"?\$@"?/g, () => shell.quote(args));
    try {
      const commands = withoutGuesses(commandsOf(text, this.variables, substitute), () =>
        this.service.notes.add(
          `init cannot know the result of a condition or a loop in its script, ${CHECK_SETTINGS}`,
        ),
      );
      for (const command of commands) this.follow(command);
    } catch {
      // The parser's message would quote the script, which may contain a password.
      this.service.notes.add(`the rest of its script, ${CHECK_SETTINGS}`);
    }
  }

  /** What the commands print that scripts use to write a configuration file. */
  private outputOf(program: string, args: readonly string[]): string | undefined {
    if (program === 'echo') return echo(args);
    if (program === 'printf') return printf(args.slice(args[0] === '--' ? 1 : 0));
    const operands = args.filter((word) => !/^-\w+$/.test(word));
    if (program === 'cat') {
      const texts = operands.map((path) => this.read(path));
      return texts.length === 0 || texts.includes(undefined) ? undefined : texts.join('');
    }
    if (program !== 'sed' && program !== 'envsubst') return undefined;
    const text = this.read(operands.at(-1) ?? '');
    return text && program === 'envsubst'
      ? interpolate(text, (name) => this.variables.get(name))
      : text;
  }

  /** A data file is not read: it may be large. */
  private copy(source: string, path: string): void {
    const isIntoDirectory =
      path.endsWith('/') || posix.resolve(this.directory, path) === this.directory;
    const name = isIntoDirectory && posix.extname(source) ? posix.basename(source) : '';
    const target = posix.resolve(this.directory, path, name);
    this.mounts.push({ target, isCopy: true });
    if (!DATA_FILE.test(source) && !DATA_FILE.test(path)) this.write(path, this.read(source));
  }

  private write(path: string, text: string | undefined, appends = false): void {
    if (/^\/(dev|proc|sys)\/|\.log$/.test(path)) return;
    if (text === undefined)
      return void this.service.notes.add(`a file that its script writes, ${CHECK_SETTINGS}`);
    const content = appends ? (this.read(path) ?? '') + text : text;
    if (content.length > MAX_BYTES) throw new RangeError('The file is too large');
    this.written.set(posix.resolve(this.directory, path), content);
  }
}

function echo(args: readonly string[]): string {
  const start = [...args, ''].findIndex((word) => !/^-[neE]+$/.test(word));
  const flags = args.slice(0, start).join('');
  const text = args.slice(start).join(' ') + (flags.includes('n') ? '' : '\n');
  return flags.includes('E') ? text : unescaped(text);
}

/** The format is repeated until it has used all values. */
function printf([format = '', ...values]: readonly string[]): string {
  const count = values.length;
  const fill = (_: string, letter: string) => {
    const value = letter === '%' ? '%' : (values.shift() ?? '');
    return letter === 'b' ? unescaped(value) : value;
  };
  let text = '';
  do text += unescaped(format).replace(/%([sdb%])/g, fill);
  while (values.length > 0 && values.length < count);
  return text;
}

/** `\c` ends the output. */
function unescaped(text: string): string {
  return text.replace(/\\([nt]|c.*)/gs, (_, rest: string) => ({ n: '\n', t: '\t' })[rest] ?? '');
}
