/**
 * In the package, stands in for code.ts. Each built-in module is a file of its own there, so that a server without
 * modules never reads it. And the server runs as a `vm.Script`, where `import()` fails, so another file does that.
 */
import { createRequire } from 'node:module';
import type { AnyModule, BuiltInModuleName } from './names.js';

const besideThis = (file: string) => createRequire(import.meta.url)(`./${file}`);

export function builtInModule(name: BuiltInModuleName): AnyModule {
  return besideThis(`module-${name}.cjs`)[name];
}

export function importFile(url: string): Promise<unknown> {
  return besideThis('module-import.cjs')(url);
}
