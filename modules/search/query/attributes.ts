/** The attributes that can follow a part of a query. */
import { failure, lowerAscii, trimBlanks } from '../syntax/arguments.js';

export const ATTRIBUTES = /\s*=>\s*\{[^}]*\}/y;
/** The arrow of a KNN clause, as opposed to that of attributes. */
export const KNN_ARROW = /=>(?!\s*\{)/y;

/** The names in lower case and the values of `=>{$name: value; …}`. */
export function attributesIn(text: string): [name: string, value: string][] {
  const parts = text.slice(text.indexOf('{') + 1, text.lastIndexOf('}')).split(';');
  return parts
    .map(trimBlanks)
    .filter((part) => part !== '')
    .map((part) => {
      const [, name, value = ''] = /^\$(\w+)\s*:\s*([^ \t-\r]+)$/.exec(part) ?? [];
      if (name === undefined) throw failure(`Invalid attribute \`${part}\``);
      return [lowerAscii(name), value];
    });
}
