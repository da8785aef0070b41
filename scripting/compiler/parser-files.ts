/** The files of `fengari` that parse Lua and generate code. In the package, the build has done this: scripts/stand-ins.mjs. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';

/** The only supported version, since this relies on the package's internals. */
const VERSION = '0.1.5';
const NAMES = ['defs', 'llimits', 'lopcodes', 'lfunc', 'lcode', 'lparser'];
/** Initial values of numeric fields. V8 stores a field that was ever NaN in a slower form for good. */
const UNSET = /\bNaN\b/g;
/** The parser's assertions, which slow it down. */
const ASSERTION = /^ *lua_assert\(.*\);/gm;

export type ParserFile = (
  module: { exports: object },
  exports: object,
  require: (name: string) => unknown,
) => void;

/** The code of what `parserFiles` returns. @throws {Error} When the package is missing or has another version. */
export function parserText(): string {
  const description = createRequire(import.meta.url).resolve('fengari/package.json');
  const { version } = JSON.parse(readFileSync(description, 'utf8')) as { version: string };
  if (version !== VERSION) throw new Error(`Cannot use fengari ${version}: ${VERSION} is needed`);
  const files = NAMES.map((name) => {
    const source = readFileSync(join(dirname(description), 'src', `${name}.js`), 'utf8');
    return `'./${name}.js'(module, exports, require) {${source.replace(UNSET, '0').replace(ASSERTION, '')}\n}`;
  });
  return `{ ${files.join(',\n')} }`;
}

/** By the names with which they require each other. */
export function parserFiles(): Readonly<Record<string, ParserFile>> {
  return runInThisContext(`(${parserText()})`, { filename: 'fengari' });
}
