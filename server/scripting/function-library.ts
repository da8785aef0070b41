/** Function libraries: reads the source code that FUNCTION LOAD gets. */
import { untilZero } from '../../protocol/bytes/bytes.js';
import { TextSet } from '../../protocol/bytes/text-map.js';
import {
  BAD_FUNCTION_NAME,
  BAD_LIBRARY_NAME,
  FUNCTION_TWICE,
  INVALID_LIBRARY_METADATA,
  LIBRARY_NAME_TWICE,
  NO_FUNCTIONS,
  NO_LIBRARY_METADATA,
  NO_LIBRARY_NAME,
  noSuchLibraryEngine,
  unknownMetadata,
} from '../../protocol/refusals/functions.js';
import { bytesOf } from '../../scripting/compiler/code-size.js';
import type { Closure, NativeFunction } from '../../scripting/machine/values.js';
import { wordsOfShebang } from './shebang.js';

const MARK = '#!';
const NAME = 'name=';
const GOOD_NAME = /^[A-Za-z0-9_]+$/;
/** Estimated memory of a library and of a function, apart from source and compiled code. */
const LIBRARY_BYTES = 300;
const FUNCTION_BYTES = 150;

export interface LibraryFunction {
  readonly name: string;
  readonly callback: Closure | NativeFunction;
  /** `ScriptFlag` bits. */
  readonly flags: number;
  readonly description: string | null;
}

export class Library {
  readonly name: string;
  /** The source code as loaded, including the first line. */
  readonly source: string;
  /** In the order of registration. */
  readonly functions: readonly LibraryFunction[];

  /** @throws {Refusal} When there is no function, or a name is invalid or used twice. */
  constructor(name: string, source: string, functions: readonly LibraryFunction[]) {
    const names = new TextSet();
    for (const each of functions) {
      if (!GOOD_NAME.test(each.name)) throw BAD_FUNCTION_NAME;
      if (names.has(each.name)) throw FUNCTION_TWICE;
      names.add(each.name);
    }
    if (functions.length === 0) throw NO_FUNCTIONS;
    this.name = name;
    this.source = source;
    this.functions = functions;
  }

  get memoryBytes(): number {
    return this.functions.reduce(
      (sum, { callback }) => sum + FUNCTION_BYTES + codeBytes(callback),
      LIBRARY_BYTES + this.source.length,
    );
  }
}

function codeBytes(callback: Closure | NativeFunction): number {
  return 'code' in callback ? bytesOf(callback.code) : 0;
}

export interface LibrarySource {
  readonly name: string;
  /** The code to compile. Its first line is empty instead of missing, so that line numbers in errors are correct. */
  readonly code: string;
}

/** Parses the first line of a library: `#!lua name=mylib`. @throws {Refusal} When it is invalid. */
export function readLibrarySource(source: string): LibrarySource {
  if (!source.startsWith(MARK)) throw NO_LIBRARY_METADATA;
  // Like Valkey, keep code after a NUL byte but do not compile it.
  const text = untilZero(source);
  const end = text.indexOf('\n');
  const words = end < 0 ? null : wordsOfShebang(text.slice(0, end));
  if (words === null || words.length === 0) throw INVALID_LIBRARY_METADATA;
  const [first = '', ...options] = words;
  const engine = first.slice(MARK.length);
  let name: string | null = null;
  for (const option of options) {
    if (!option.toLowerCase().startsWith(NAME)) throw unknownMetadata(option);
    if (name !== null) throw LIBRARY_NAME_TWICE;
    name = option.slice(NAME.length);
  }
  if (name === null) throw NO_LIBRARY_NAME;
  if (!GOOD_NAME.test(name)) throw BAD_LIBRARY_NAME;
  if (engine.toLowerCase() !== 'lua') throw noSuchLibraryEngine(engine);
  return { name, code: text.slice(end) };
}
