/** LOLWUT: draws a random Julia set in characters, with the server's version below it. */
import { parseDouble } from '../../protocol/bytes/doubles.js';
import { NOT_A_FLOAT } from '../../protocol/refusals/common.js';
import { WRONG_LOLWUT } from '../../protocol/refusals/server.js';
import type { ServerCall } from '../server.js';

/** From far outside the set to inside it. */
const SHADES = ' .:-=+*%#@';
const MAX_STEPS = SHADES.length * 4;
/** A point at a greater distance from 0 escapes to infinity. This is the square of the distance. */
const ESCAPE_SQUARED = 4;
const MAX_COLUMNS = 160;
const MAX_ROWS = 80;
/** Number of arguments by older version of the picture. Further arguments are ignored. */
const OLDER_VERSION_ARGS: ReadonlyMap<number, number> = new Map([
  [5, 3],
  [6, 2],
]);

interface Picture {
  readonly columns: number;
  readonly rows: number;
  /** The constant c of the set. */
  readonly real: number;
  readonly imaginary: number;
}

/** Reads the arguments and draws the picture. @throws {Refusal} WRONG_LOLWUT, NOT_AN_INTEGER or NOT_A_FLOAT. */
export function lolwutText(call: ServerCall): string {
  const { title, version: ourVersion } = call.server.context.emulation.identity;
  const versioned = call.argc > 2 && call.is(1, 'version');
  const version = versioned ? call.int(2) : 9;
  const from = versioned ? 3 : 1;
  const older = OLDER_VERSION_ARGS.get(version);
  if (older === undefined && version !== 9) return `${title} ver.${ourVersion}\n`;
  const picture = older === undefined ? readPicture(call, from) : readOlder(call, from, older);
  const constant = `${picture.real.toFixed(2)} + ${picture.imaginary.toFixed(2)}i`;
  return `${draw(picture)}Julia set of ${constant}. ${title} ver. ${ourVersion}\n`;
}

function readPicture(call: ServerCall, from: number): Picture {
  const count = call.argc - from;
  if (count !== 0 && count !== 2 && count !== 4) throw WRONG_LOLWUT;
  const [columns, rows] = count > 0 ? [call.int(from), call.int(from + 1)] : [];
  const picture = randomPicture(call, columns, rows);
  if (count !== 4) return picture;
  return { ...picture, real: readDouble(call, from + 2), imaginary: readDouble(call, from + 3) };
}

/** Reads the arguments of an older version: the first two are the size here as well. */
function readOlder(call: ServerCall, from: number, maxArgs: number): Picture {
  const numbers: number[] = [];
  for (let i = from; i < Math.min(call.argc, from + maxArgs); i++) numbers.push(call.int(i));
  return randomPicture(call, numbers[0], numbers[1]);
}

function randomPicture({ random }: ServerCall, columns = 80, rows = 40): Picture {
  return {
    columns: Math.min(Math.max(columns, 1), MAX_COLUMNS),
    rows: Math.min(Math.max(rows, 1), MAX_ROWS),
    real: random.unit() * 2 - 1,
    imaginary: random.unit() * 2 - 1,
  };
}

function readDouble(call: ServerCall, i: number): number {
  const value = parseDouble(call.buffer, call.start(i), call.end(i));
  if (Number.isNaN(value)) throw NOT_A_FLOAT;
  return value;
}

function draw(picture: Picture): string {
  const { columns, rows } = picture;
  let text = '';
  for (let row = 0; row < rows; row++) {
    for (let column = 0; column < columns; column++) {
      const x = ((column + 0.5) / columns) * 3.6 - 1.8;
      const y = ((row + 0.5) / rows) * 2.8 - 1.4;
      const shade = Math.floor((stepsToEscape(x, y, picture) / MAX_STEPS) * (SHADES.length - 1));
      text += SHADES[shade];
    }
    text += '\n';
  }
  return text;
}

/** Number of iterations of z = z² + c until the point escapes; at most MAX_STEPS. */
function stepsToEscape(x: number, y: number, { real, imaginary }: Picture): number {
  let steps = 0;
  while (steps < MAX_STEPS && x * x + y * y < ESCAPE_SQUARED) {
    [x, y] = [x * x - y * y + real, 2 * x * y + imaginary];
    steps++;
  }
  return steps;
}
