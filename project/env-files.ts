/** The `.env` files of a project that belong to the mode of a run. A program may load any of them. */
import { accessSync, constants } from 'node:fs';
import { basename, relative, sep } from 'node:path';
import type { Env } from '../redirect/variables.js';
import { orElse } from '../runtime/probes.js';
import { directoriesOf, envFilesIn, subdirectoriesOf } from './directories.js';
import { type OutsideValue, readEnvFile } from './env-syntax.js';
import { isFile, resetTextCount } from './small-files.js';

export type RunMode = 'test' | 'development';

/** Each mode's usual files, of which later ones win; and what names its other files and its directories. */
const MODES: Readonly<
  Record<RunMode, { readonly usual: readonly string[]; readonly word: RegExp }>
> = {
  test: {
    usual: ['test.env', '.env.testing', '.env.test', '.env.test.local'],
    word: /(^|[._-])((py|unit)?test(s|ing)?|e2e|integration|ci)($|[._-])/,
  },
  development: {
    usual: ['.env.dev', '.env.development', '.env.development.local'],
    word: /(^|[._-])dev(elopment)?($|[._-])/,
  },
};
const OF_ALL_MODES = ['.flaskenv', '.env.defaults', 'app.env', 'local.env', '.env', '.env.local'];
const DEPLOYED = /(^|[._-])(prod(uction)?|staging)($|[._-])/;
/** Directories whose files are for neither mode. */
const ELSEWHERE = /^(deploy|docker|examples)$/;

export class EnvFiles {
  /** The variables of the files from the root of the project down to the working directory. The nearest ones win. */
  readonly preferred: Env;
  readonly cwd: string;
  private readonly mode: RunMode;
  private readonly env: Env;
  private readonly paths: readonly string[];
  /** By the paths that were read together. */
  private readonly cache = new Map<string, Env>();
  private below: ReadonlyMap<string, readonly string[]> | undefined;

  /** @param env - Takes priority in references. @throws {Error} When a file is too large. */
  constructor(cwd: string, mode: RunMode = 'test', env: Env = process.env) {
    this.cwd = cwd;
    this.mode = mode;
    this.env = env;
    this.paths = directoriesOf(cwd).flatMap((one) => this.filesIn(one));
    this.preferred = this.parse(this.paths, {});
  }

  /** `preferred`, and then the own variables of each subdirectory, by its path. */
  packages(): Map<string, Env> {
    const below = [...this.subdirectories].map(([path, all]) => [path, this.read(all)] as const);
    return new Map([[this.cwd, this.preferred], ...below]);
  }

  /** The variables of each file, or of each of one package, by its path. Within a package, the file that wins comes first. */
  files(directory?: string): Map<string, Env> {
    const paths = (
      directory === undefined ? [this.cwd, ...this.subdirectories.keys()] : [directory]
    )
      .map((one) => this.subdirectories.get(one) ?? this.paths)
      .flatMap((all) => all.toReversed());
    return new Map(paths.map((path) => [path, this.read([path])]));
  }

  /** The same files, as a program with another environment would read them. */
  withEnvironment(env: Env): EnvFiles {
    return Object.assign(new EnvFiles(this.cwd, this.mode, env), { below: this.subdirectories });
  }

  private get subdirectories(): ReadonlyMap<string, readonly string[]> {
    if (this.below !== undefined) return this.below;
    const isOfMode = (path: string): boolean =>
      !relative(this.cwd, path)
        .split(sep)
        .some((name) => ELSEWHERE.test(name) || this.isOfOtherMode(name));
    const found = [...subdirectoriesOf(this.cwd)]
      .map(([path, names]) => [path, this.filesIn(path, names)] as const)
      .filter(([path, files]) => files.length > 0 && isOfMode(path));
    this.below = new Map(found.sort(([a], [b]) => (a < b ? -1 : 1)));
    return this.below;
  }

  private filesIn(directory: string, names?: string[]): string[] {
    const isReadable = (path: string): boolean =>
      orElse(false, () => isFile(path) && accessSync(path, constants.R_OK) === undefined);
    const { usual, word } = MODES[this.mode];
    const rank = (path: string): number => [...OF_ALL_MODES, ...usual].indexOf(basename(path));
    return envFilesIn(directory, names)
      .filter(
        (path) => rank(path) >= 0 || (word.test(basename(path)) && !DEPLOYED.test(basename(path))),
      )
      .filter(isReadable)
      .sort((a, b) => rank(a) - rank(b));
  }

  private isOfOtherMode(name: string): boolean {
    const { word } = MODES[this.mode === 'test' ? 'development' : 'test'];
    // A package may have such a word in its name.
    return /^_*[^._-]+_*$/.test(name) && (DEPLOYED.test(name) || word.test(name));
  }

  private read(paths: readonly string[]): Env {
    return this.cache.getOrInsertComputed(paths.join('\0'), () =>
      this.parse(paths, this.preferred),
    );
  }

  /** @param outer - For references to variables that neither the environment nor these files have. */
  private parse(paths: readonly string[], outer: Env): Env {
    const variables = new Map<string, OutsideValue>();
    const lookUp = (name: string) =>
      this.env[name] ?? (variables.has(name) ? undefined : outer[name]);
    for (const path of paths) {
      resetTextCount();
      readEnvFile(path, variables, lookUp, 'dotenv');
    }
    // dotenv also takes backticks for quotes.
    return Object.fromEntries(
      [...variables].map(([name, { value }]) => [name, value.replace(/^`(.*)`$/, '$1')]),
    );
  }
}
