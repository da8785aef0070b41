/** The values in the `.env` files of the project. A test may have loaded any of them, also without `process.env`. */
import { statSync } from 'node:fs';
import { directoriesOf, envFilesIn, subdirectoriesOf } from '../../project/directories.js';
import { type OutsideValue, readEnvFile } from '../../project/env-syntax.js';
import { MAX_BYTES, readSmallFile, resetTextCount } from '../../project/small-files.js';
import { orElse } from '../../runtime/probes.js';

export type Variable = readonly [name: string, value: string];

/** An assignment, also in a comment, or a further line of a value. */
const LINE = /^[ \t#]*(?:export[ \t]+)?([\w.-]+)[ \t]*(?:=|: )(.*)|^[ \t]*([^#\s].*)/gm;

/** Reads up to `MAX_BYTES` in all, the smallest files first. Throws nothing. */
export function variablesOfFiles(): Variable[] {
  const files = orElse([], () =>
    [...directoriesOf(process.cwd()).reverse(), ...subdirectoriesOf(process.cwd()).keys()].flatMap(
      (one) => envFilesIn(one),
    ),
  ).flatMap((path) => orElse([], () => [{ path, size: statSync(path).size }]));
  let room = MAX_BYTES;
  return files
    .sort((a, b) => a.size - b.size)
    .flatMap(({ path, size }) => {
      room -= size;
      resetTextCount();
      return room < 0
        ? []
        : [...orElse([], () => parsed(path)), ...orElse([], () => written(path))];
    });
}

function parsed(path: string): Variable[] {
  const variables = new Map<string, OutsideValue>();
  readEnvFile(path, variables, (name) => process.env[name]);
  let room = MAX_BYTES;
  // References can repeat a long value. Its runs are known from `written`.
  return [...variables].flatMap(([name, { value }]): Variable[] => {
    room -= value.length;
    return room < 0 ? [] : [[name, value]];
  });
}

/** Loaders differ in how they treat `$`, `#` and a name that is set twice, so the text counts as it stands too. */
function written(path: string): Variable[] {
  return [...readSmallFile(path).matchAll(LINE)].flatMap(([, name = '.env', value, line]) => {
    const text = (value ?? line ?? '').trim();
    const [, , quoted, bare] = /^(?:(['"`])(.*?)\1|([^#]*))/.exec(text) ?? [];
    const forms = new Set([quoted ?? text.replace(/ #.*/, '').trim(), bare?.trim() ?? '']);
    return [...forms].map((form): Variable => [name, form]);
  });
}
