/** Where the code of modules comes from. In the package, code-in-package.ts stands in for this file. */
import { bloom } from '../../modules/bloom/module.js';
import { json } from '../../modules/json/module.js';
import { redisDialect } from '../../modules/json/redis/dialect.js';
import { compileRegex } from '../../modules/json/regex/regex.js';
import { search } from '../../modules/search/module.js';
import { redisFor } from '../redis/commands/redis.js';
import type { AnyModule, BuiltInModuleName, LateCode } from './names.js';

export function builtInModule(name: BuiltInModuleName): AnyModule {
  return { json, bloom, search }[name];
}

export function lateCode<Name extends keyof LateCode>(name: Name): LateCode[Name] {
  return { redisFor, redisDialect, compileRegex }[name];
}

export function importFile(url: string): Promise<unknown> {
  return import(url);
}
