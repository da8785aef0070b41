/** The files of `fengari` that parse Lua and generate code. In the package, the build has done this: scripts/stand-ins.mjs. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { PARSER_NUMBERS } from './words.js';

/** The only supported version, since this relies on the package's internals. */
const VERSION = '0.1.5';
const NAMES = ['defs', 'llimits', 'lopcodes', 'lfunc', 'lcode', 'lparser'];

/**
 * Changes that leave the parser's results as they are. Most chunks are compiled before V8 has optimized the parser, and
 * until then each call and each access to a property is slow.
 */
const REWRITES: readonly (readonly [RegExp, string])[] = [
  [/^ *(?:lua_assert\(.*\)|let ek = lparser\.expkind);/gm, ''],
  // V8 stores a field that was ever NaN in a slower form for good.
  [/\bNaN\b/g, '0'],
  // Each use of a `const` from another function checks that it has been initialized.
  [/^const /gm, 'var '],
  // An expression is one object instead of three.
  [/this\.u = \{[^;]+;/g, `${setEach(() => '0')} this.nval = null;`],
  [/this\.u = e\.u;/g, `${setEach((field) => `e.${field}`)} this.nval = e.nval;`],
  [/\.u\.ind\.t\b/g, '.table'],
  [/\.u\.(?:ind\.)?/g, '.'],
  // Small functions are inlined.
  [/to_luastring\(("[^"]*")(?:, true)?\)/g, '$1'],
  [/llex\.luaX_next\(ls\)/g, 'ls.advance()'],
  [/if \(eqstr\((.+?), (.+)\)\)/g, 'if ($1 === $2)'],
  [/hasjumps\((\w+)\)/g, '($1.t !== $1.f)'],
  [/!lopcodes\.ISK\(reg\)/g, 'reg < 256'],
  [/dischargejpc\(fs\);/g, 'if (fs.jpc !== NO_JUMP) $&'],
];

/** Returns statements that set the integer fields of an expression. */
function setEach(valueFor: (field: string) => string): string {
  const fields = ['ival', 'info', 'idx', 'table', 'vt'];
  return fields.map((field) => `this.${field} = ${valueFor(field)};`).join(' ');
}

/** The definition of a member of one of the parser's enumerations, and its use. */
const MEMBER = /^ +((?:V|OP_|OPR_)[A-Z]+): +(\d+)/gm;
const MEMBER_USE = /\b(?:R|ek|(?:lparser\.)?expkind|OpCodesI|BinOpr|UnOpr)\.([A-Z_]+)\b/g;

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
  const sources = NAMES.map((name) =>
    readFileSync(join(dirname(description), 'src', `${name}.js`), 'utf8'),
  );
  const numbers = { ...PARSER_NUMBERS };
  for (const [, name = '', number] of sources.join().matchAll(MEMBER))
    numbers[name] = Number(number);
  const files = sources.map((source, i) => {
    const text = REWRITES.reduce((done, [from, to]) => done.replace(from, to), source);
    const inlined = text.replace(MEMBER_USE, (use, name: string) => `${numbers[name] ?? use}`);
    return `'./${NAMES[i]}.js'(module, exports, require) {${inlined}\n}`;
  });
  return `{ ${files.join(',\n')} }`;
}

/** By the names with which they require each other. */
export function parserFiles(): Readonly<Record<string, ParserFile>> {
  return runInThisContext(`(${parserText()})`, { filename: 'fengari' });
}
