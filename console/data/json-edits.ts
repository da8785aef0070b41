/** Turns the edit of a JSON document into changes of its members, so that other clients may change the rest. */
import type { Edited } from './changes.js';
import type { CommandWords } from './replies.js';
import { indentedJson } from './text.js';

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
/** A name with other characters would need escapes in a path, which the dialects do not agree on. */
const PLAIN_NAME = /^"[\w :@.\x80-\xff-]+"$/;
/** Beyond these, a part is replaced whole. */
const [MAX_DEPTH, MAX_CHANGES] = [10, 50];

/** The texts of the members of an object, by their quoted names; null for another value. Numbers keep their digits. */
function membersOf(json: string): Map<string, string> | null {
  if (!json.startsWith('{')) return null;
  const members = new Map<string, string>();
  let [depth, name, start] = [0, '', 0];
  for (const { 0: token, index } of json.matchAll(TOKEN)) {
    if (depth === 1 && (token === ',' || token === '}') && name !== '') {
      members.set(name, json.slice(start, index));
      name = '';
    } else if (depth === 1 && name === '') [name, start] = [token, index + token.length + 1];
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return members;
}

interface Step {
  readonly request: CommandWords;
  readonly parts: readonly Edited[];
}

function stepsAt(
  key: string,
  path: string,
  old: string,
  next: string,
  depth: number,
): Step[] | null {
  const [before, after] = [membersOf(old), membersOf(next)];
  if (before === null || after === null || depth > MAX_DEPTH) return null;
  const names = [...new Set([...before.keys(), ...after.keys()])];
  const changed = names.filter((name) => before.get(name) !== after.get(name));
  const keepsOrder = `${names.filter((name) => after.has(name))}` === `${[...after.keys()]}`;
  const arePlain = changed.every((name) => PLAIN_NAME.test(name));
  if (!keepsOrder || !arePlain || changed.length > MAX_CHANGES) return null;
  return changed.flatMap((name) => {
    const [at, was, is] = [`${path}[${name}]`, before.get(name), after.get(name)];
    const parts: Edited[] = [[['JSON.GET', key, at], `[${was ?? ''}]`, `[${is ?? ''}]`]];
    if (was === undefined) parts.push([['JSON.TYPE', key, path], 'object', 'object']);
    const request = is === undefined ? ['JSON.DEL', key, at] : ['JSON.SET', key, at, is];
    return (was && is && stepsAt(key, at, was, is, depth + 1)) || [{ request, parts }];
  });
}

/** Without the white space between tokens. Empty if the text is no JSON. */
export function compactJson(text: string): string {
  try {
    JSON.parse(text);
  } catch {
    return '';
  }
  return text.match(TOKEN)?.join('') ?? '';
}

/** A browser needs time for each line of an input, so a longer document gets about this many. */
const MAX_LINES = 2500;

/** Lays out a compact document for an input. */
export function editableJson(json: string): string {
  const indented = json.length < 20 * MAX_LINES ? indentedJson(json) : null;
  const width = Math.max(60, json.length / MAX_LINES);
  let lineStart = 0;
  const broken = (token: string, at: number): string => {
    const isAfterItem = json[at - 1] === '}';
    if (token !== ',' || at - lineStart < (isAfterItem ? width : 2 * width)) return token;
    lineStart = at;
    return ',\n';
  };
  return indented ?? json.replace(TOKEN, broken);
}

/** Takes compact texts. @returns Null if the document must be replaced whole, as when it is no object. */
export function memberChanges(key: string, old: string, next: string): Step[] | null {
  const steps = stepsAt(key, '$', old, next, 0);
  return steps?.length ? steps : null;
}
