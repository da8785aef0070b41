/**
 * In the package, stands in for code.ts. Each built-in module is a file of its own there, so that a server without
 * modules never reads it: see scripts/modules.mjs. And the server runs as a `vm.Script`, where `import()` fails, so
 * another file does that.
 */
import { createRequire } from 'node:module';
import type { AnyModule, BuiltInModuleName, LateCode } from './names.js';

/** What some sources export, by their paths. */
type SourceExports = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** The part of the core that built-in modules import. The bundler adds this function. */
declare function homeExports(): SourceExports;

const besideThis = (file: string) => createRequire(import.meta.url)(`./${file}`);

function exportsOf(home: string): SourceExports {
  return home === 'core' ? homeExports() : besideThis(`module-${home}.cjs`)(exportsOf);
}

export function builtInModule(name: BuiltInModuleName): AnyModule {
  return exportsOf(name)[`modules/${name}/module.ts`]?.[name] as AnyModule;
}

const LATE_SOURCES = {
  redisFor: ['redis', 'server/redis/commands/redis.ts'],
  redisDialect: ['redisjson', 'modules/json/redis/dialect.ts'],
  compileRegex: ['regex', 'modules/json/regex/regex.ts'],
} as const;

export function lateCode<Name extends keyof LateCode>(name: Name): LateCode[Name] {
  const [home, source] = LATE_SOURCES[name];
  return exportsOf(home)[source]?.[name] as LateCode[Name];
}

export function importFile(url: string): Promise<unknown> {
  return besideThis('module-import.cjs')(url);
}
