/** Copies of strings that outlive the text they were found in. */

/** In V8, a substring from this length on keeps the whole string in memory. */
const PART_LENGTH = 13;

export function copyOf(text: string): string {
  return text.length < PART_LENGTH ? text : Buffer.from(text, 'latin1').toString('latin1');
}

/** Longer strings are hardly ever keys of tables. */
export const MAX_NAME = 40;

/**
 * A copy of a text. For a name, it is the one string that V8 keeps for all properties of that name. The libraries have
 * those as keys too, so that a lookup compares addresses instead of characters.
 */
export function interned(text: string): string {
  const first = text.charCodeAt(0);
  if (text.length > MAX_NAME || (first >= 0x30 && first <= 0x39)) return copyOf(text);
  return Object.keys({ __proto__: null, [text]: 0 })[0] ?? text;
}
