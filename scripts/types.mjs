// Copies the declarations that the entry points lead to into dist/types. The compiler has left out what is marked
// `@internal`, so the engine's are not among them.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { posix, sep } from 'node:path';
import { ENTRIES } from './library.mjs';

const FOLDER = 'dist/types';
const RELATIVE_IMPORT = /(?:from |import\()['"](\.[^'"]+)\.js['"]/g;
/** A class or namespace that is all of a module. */
const WHOLE_MODULE = /^import (?:type )?(\w+) from '([^.'][^']*)';$/gm;

export function copyTypes() {
  // The types are said to be CommonJS, as the code is.
  const files = new Map([['package.json', '{ "type": "commonjs" }\n']]);
  const reached = new Set(Object.values(ENTRIES));
  for (const source of reached) {
    const text = declarationsOf(source);
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      reached.add(posix.join(posix.dirname(source), path));
    }
    // This way of importing does not depend on whether the user's compiler has `esModuleInterop`.
    files.set(`${source}.d.ts`, text.replace(WHOLE_MODULE, "import $1 = require('$2');"));
  }
  if (holds(files)) return;
  rmSync(FOLDER, { recursive: true, force: true });
  for (const [file, text] of files) {
    mkdirSync(posix.dirname(`${FOLDER}/${file}`), { recursive: true });
    writeFileSync(`${FOLDER}/${file}`, text);
  }
}

/** The drop-in for iovalkey has no sources of its own. */
function declarationsOf(source) {
  const text = readFileSync(`dist/${source.replace('iovalkey', 'ioredis')}.d.ts`, 'utf8');
  return source.includes('iovalkey') ? text.replaceAll('ioredis', 'iovalkey') : text;
}

/** Whether the folder has just these files already. A test may be reading them while another one runs `npm pack`. */
function holds(files) {
  if (!existsSync(FOLDER)) return false;
  const present = readdirSync(FOLDER, { recursive: true }).filter((file) => /\.\w+$/.test(file));
  const isSame = (file) =>
    files.get(file.replaceAll(sep, '/')) === readFileSync(`${FOLDER}/${file}`, 'utf8');
  return present.length === files.size && present.every(isSame);
}
