/** The code of the built-in modules. In the package each import runs when it is first read: see scripts/parts.mjs. */
import { bloom } from '../../modules/bloom/module.js';
import { json } from '../../modules/json/module.js';
import { redisDialect } from '../../modules/json/redis/dialect.js';
import { compileRegex } from '../../modules/json/regex/regex.js';
import { search } from '../../modules/search/module.js';
import { redisFor } from '../redis/commands/redis.js';
import type { AnyModule, BuiltInModuleName, LateCode } from './names.js';

export function builtInModule(name: BuiltInModuleName): AnyModule {
  return { json: () => json, bloom: () => bloom, search: () => search }[name]();
}

export function lateCode<Name extends keyof LateCode>(name: Name): LateCode[Name] {
  const code: { [One in keyof LateCode]: () => LateCode[One] } = {
    redisFor: () => redisFor,
    redisDialect: () => redisDialect,
    compileRegex: () => compileRegex,
  };
  return code[name]();
}
