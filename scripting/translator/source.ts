/**
 * Pieces of JavaScript. The only way to make one is the template `js`, and that takes no strings: only integers and
 * other pieces. So no name, string or comment of a script can become part of a translation.
 */

type Part = number | GeneratedSource | readonly GeneratedSource[];

export class GeneratedSource {
  readonly text: string;

  private constructor(text: string) {
    this.text = text;
  }

  /** See `js`. */
  static of(literals: TemplateStringsArray, ...parts: readonly Part[]): GeneratedSource {
    let text = literals[0] ?? '';
    for (const [i, part] of parts.entries()) text += textOf(part) + literals[i + 1];
    return new GeneratedSource(text);
  }
}

function textOf(part: Part): string {
  if (part instanceof GeneratedSource) return part.text;
  if (Array.isArray(part)) return part.reduce((text, each) => `${text}\n${textOf(each)}`, '');
  if (Number.isSafeInteger(part)) return `${part}`;
  throw new TypeError(
    `Cannot write JavaScript: a part must be an integer or a Source: it is ${typeof part}`,
  );
}

/**
 * Makes a piece of JavaScript: js`r${3} = ${value};`. The pieces of a list each get a line.
 *
 * @throws {TypeError} For a part of any other kind.
 */
export const js = GeneratedSource.of;
