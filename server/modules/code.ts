/** Where the code of modules comes from. In the package, code-in-package.ts stands in for this file. */
import { bloom } from '../../modules/bloom/module.js';
import { json } from '../../modules/json/module.js';
import { search } from '../../modules/search/module.js';
import { type RedisFor, redisFor } from '../redis/commands/redis.js';
import type { AnyModule, BuiltInModuleName } from './names.js';

export function builtInModule(name: BuiltInModuleName): AnyModule {
  return { json, bloom, search }[name];
}

export function redisCode(): RedisFor {
  return redisFor;
}

export function importFile(url: string): Promise<unknown> {
  return import(url);
}
