/** Finds the services of a Compose project: in its files, and in those that they include or extend. */
import { basename, delimiter, dirname, resolve } from 'node:path';
import { EnvFiles } from '../../project/env-files.js';
import {
  type ComposeVariables,
  interpolate,
  type OutsideValue,
  readEnvFile,
} from '../../project/env-syntax.js';
import { isFile, readSmallFile, resetTextCount } from '../../project/small-files.js';
import { type ComposeScope, ComposeService, type Scoped } from './service.js';
import { workflowServices } from './workflow.js';
import { asList, asMap, REPLACES, readYamlDocuments, type YamlMap } from './yaml-file.js';

export const DEFAULT_NAMES = [
  'compose.yaml',
  'compose.yml',
  'docker-compose.yml',
  'docker-compose.yaml',
];
const OVERRIDE_NAMES = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);
const MAX_EXTENDS = 32;

export interface ComposeOptions {
  /** These replace `.env`. */
  readonly envFiles?: readonly string[] | undefined;
  /** The text of the file `-`. */
  readonly input?: string | undefined;
}

export class ComposeProject {
  /** Empty if there is no file. */
  readonly services: readonly ComposeService[];
  /** The documents of each file that was read. */
  readonly files = new Map<string, YamlMap[]>();
  /** The references that could not be followed. */
  readonly notes: string[] = [];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether a file came from standard input, where it may have the values of its variables. */
  readonly hasInput: boolean;
  /** The variables that `up` and `exec` have in this checkout. */
  readonly runs: readonly NodeJS.ProcessEnv[];
  private readonly definitions = new Map<string, Scoped[]>();
  private readonly documents: Scoped[] = [];
  private readonly included = new Set<string>();

  /** @param given - Later files override earlier ones. Without any, those that Compose would choose are read. */
  constructor(
    given: readonly string[],
    cwd: string,
    env: NodeJS.ProcessEnv,
    { envFiles = env.COMPOSE_ENV_FILES?.split(',').filter(Boolean), input }: ComposeOptions = {},
  ) {
    this.runs = (['development', 'test'] as const).map((mode) => ({
      ...new EnvFiles(cwd, mode, env).preferred,
      ...env,
    }));
    resetTextCount();
    this.cwd = cwd;
    this.env = env;
    this.hasInput = input !== undefined;
    const shell: ComposeVariables = new Map(
      Object.entries(env).map(([name, value = '']) => [name, { value, env: name }]),
    );
    const named = envFiles?.map((name) => resolve(cwd, name)) ?? [];
    const readsDefault =
      named.length === 0 && !/^(1|t|true)$/i.test(`${env.COMPOSE_DISABLE_ENV_FILE}`);
    const envIn = (directory: string) => (readsDefault ? defaultEnvFile(directory) : named);
    // The working directory's `.env` counts for another directory only if it may have chosen the files.
    const outer = given.length > 0 ? shell : withEnvFiles(shell, envIn(cwd));
    const names = given.length > 0 ? given : defaultFiles(cwd, outer);
    const paths = names.map((name) => resolve(cwd, name));
    const directory = dirname(paths[0] ?? resolve(cwd, '-'));
    const variables = withEnvFiles(outer, envIn(directory));
    if (input !== undefined) this.files.set(resolve(cwd, '-'), readYamlDocuments('-', input));
    const name = projectName(
      paths.flatMap((path) => this.documentsOf(path)),
      directory,
      variables,
    );
    if (!variables.has('COMPOSE_PROJECT_NAME'))
      variables.set('COMPOSE_PROJECT_NAME', { value: name });
    for (const path of paths) this.load(path, directory, variables);
    const services = new Map(
      [...this.definitions].map(([key, all]) => [
        key,
        new ComposeService(key, all, this.documents),
      ]),
    );
    this.services = [...services.values()];
    for (const service of this.services) {
      if (input)
        for (const one of [{ value: input }, ...variables.values()]) service.offeredValues.add(one);
      for (const [target = '', alias] of service.texts('links').map((link) => link.split(':')))
        if (alias) services.get(target)?.linkAliases.push(alias);
    }
    if (outer === shell && readsDefault && directory !== cwd && this.documents.length > 0)
      if (envIn(cwd).length > 0)
        this.notes.push(
          '.env: Compose reads only the one beside its file. To use it, add --env-file .env',
        );
  }

  private load(path: string, directory: string, variables: ComposeVariables): void {
    if (this.included.has(path)) return;
    this.included.add(path);
    for (const document of this.documentsOf(path)) {
      // The output of `docker compose config` has a name, and its variables without a value are unset.
      const isInput = path === resolve(this.cwd, '-');
      const isResolved = isInput && 'name' in document;
      const scope = { document, directory, variables, isInput, isResolved };
      if ('jobs' in document && ('on' in document || !('services' in document))) {
        const workflow = workflowServices(document);
        for (const [name, { notes, value }] of workflow)
          this.definitions.set(name, [{ value, notes, scope: { ...scope, directory: this.cwd } }]);
        if (workflow.size > 0) continue;
      }
      this.documents.push({ value: document, scope });
      for (const entry of asList(document.include)) this.include(entry, scope);
      if (`services${REPLACES}` in document) this.definitions.clear();
      for (const [key, value] of Object.entries(servicesOf(document))) {
        const name = key.replace(REPLACES, '');
        const earlier = (name === key && this.definitions.get(name)) || [];
        this.definitions.set(name, [...earlier, ...this.withBases(name, { value, scope })]);
        if (name !== key && value === null) this.definitions.delete(name);
      }
    }
  }

  private include(entry: unknown, scope: ComposeScope): void {
    const { path = entry, env_file: envFiles, project_directory: given } = asMap(entry);
    const paths = this.existingFiles(path, scope);
    if (paths[0] === undefined) return;
    const directory =
      typeof given === 'string'
        ? resolve(scope.directory, expand(given, scope.variables))
        : dirname(paths[0]);
    const envPaths = envFiles ? this.existingFiles(envFiles, scope) : defaultEnvFile(directory);
    for (const one of paths) this.load(one, directory, withEnvFiles(scope.variables, envPaths));
  }

  private withBases(name: string, definition: Scoped, depth = 0): Scoped[] {
    const reference = asMap(definition.value).extends;
    const { service = reference, file } = asMap(reference);
    if (typeof service !== 'string') return [definition];
    if (depth === MAX_EXTENDS) throw new Error(`The service ${name} has a cycle of 'extends'`);
    let { scope } = definition;
    if (file !== undefined) {
      const [path] = this.existingFiles(file, scope);
      if (path === undefined) return [definition];
      scope = { ...scope, document: asMap(this.documentsOf(path)[0]), directory: dirname(path) };
    }
    const value = servicesOf(scope.document)[expand(service, scope.variables)];
    if (value === undefined) this.notes.push(`${name}: it extends ${service}, which is missing`);
    return [...this.withBases(name, { value, scope }, depth + 1), definition];
  }

  private existingFiles(names: unknown, { directory, variables }: ComposeScope): string[] {
    return asList(names).flatMap((name) => {
      if (typeof name !== 'string') return [];
      const path = resolve(directory, expand(name, variables));
      if (isFile(path)) return path;
      this.notes.push(`${name.replace(/\/\/[^/]*@/, '//')}: it is not a local file`);
      return [];
    });
  }

  private documentsOf(path: string): YamlMap[] {
    return this.files.getOrInsertComputed(path, () => readYamlDocuments(path, readSmallFile(path)));
  }
}

function expand(text: string, variables: ComposeVariables): string {
  return interpolate(text, (name) => variables.get(name)?.value);
}

function projectName(documents: YamlMap[], directory: string, variables: ComposeVariables): string {
  const given = documents.findLast(({ name }) => typeof name === 'string')?.name as string;
  return (expand(given ?? '', variables) || basename(directory))
    .toLowerCase()
    .replace(/^[_-]+|[^\w-]/g, '');
}

function defaultFiles(cwd: string, variables: ComposeVariables): string[] {
  const listed = variables.get('COMPOSE_FILE')?.value;
  if (listed) return listed.split(variables.get('COMPOSE_PATH_SEPARATOR')?.value || delimiter);
  const exists = (name: string) => isFile(resolve(cwd, name));
  const main = DEFAULT_NAMES.find(exists);
  return main === undefined ? [] : [main, ...OVERRIDE_NAMES.filter(exists).slice(0, 1)];
}

function defaultEnvFile(directory: string): string[] {
  return [resolve(directory, '.env')].filter(isFile);
}

function withEnvFiles(outer: ComposeVariables, paths: readonly string[]) {
  const variables = new Map<string, OutsideValue>();
  for (const path of paths) {
    const rejection = readEnvFile(path, variables, (name) => outer.get(name)?.value);
    if (rejection) throw rejection;
  }
  return new Map([...variables, ...outer]);
}

/** The first version of the format has its services at the top level. */
function servicesOf(document: YamlMap): YamlMap {
  const key = [`services${REPLACES}`, 'services'].find((one) => one in document);
  return asMap(key ? document[key] : !('include' in document) && document);
}
