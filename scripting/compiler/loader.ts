/**
 * Loads a private copy of the parser and code generator of the package `fengari`.
 *
 * Its modules call each other through their export objects. Those that parse Lua and generate code are run here with
 * a `require` that knows only them, and our stand-ins for all other modules (surroundings.ts). So its virtual machine
 * is not loaded, and a program that embeds this server and uses `fengari` itself is not affected.
 */
import type { LexerModule, Parser } from './modules.js';
import { parserFiles } from './parser-files.js';
import { surroundings } from './surroundings.js';

type Exports = Record<string, unknown>;
type Require = (name: string) => unknown;

/** Loads a new copy. */
export function loadParser<Lex>(lexer: LexerModule<Lex>): Parser {
  const files = parserFiles();
  const standIns = surroundings(lexer);
  const modules = new Map<string, { exports: Exports }>();
  const load: Require = (name) => {
    const known = modules.get(name);
    if (known) return known.exports;
    const standIn = standIns[name];
    const file = files[name];
    if (file === undefined) {
      if (standIn === undefined)
        throw new Error(`Cannot load ${name}: it is no part of the parser`);
      return standIn;
    }
    const module = { exports: {} };
    modules.set(name, module);
    file(module, module.exports, load);
    Object.assign(module.exports, standIn);
    return module.exports;
  };
  return load('./lparser.js') as Parser;
}
