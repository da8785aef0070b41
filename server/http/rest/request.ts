/**
 * Turns a request of Upstash's REST API into RESP. The JSON is read here, and not by `JSON.parse`: numbers must keep
 * their digits, and a large body must not fill V8's heap.
 */
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { Request } from '../../../protocol/request.js';

/** A request that is refused as a whole. The message never repeats anything from it. */
export class BadRequest extends Error {
  readonly status: number;

  constructor(message: string, status = 400) {
    super(message);
    this.status = status;
  }
}

const [QUOTE, BACKSLASH, COMMA, OPEN, CLOSE, SPACE] = [0x22, 0x5c, 0x2c, 0x5b, 0x5d, 0x20];
const BLANKS: ReadonlySet<number | undefined> = new Set([SPACE, 0x09, 0x0a, 0x0d]);
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};
/** One UTF-16 unit, or a surrogate pair. */
const UNICODE_ESCAPE =
  /^(?:\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|\\u[\da-fA-F]{4})/;
const LITERAL = /^(?:null|true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const MAX_LITERAL_BYTES = 1024;
const FIRST_BYTES = 256;

/** A command with a null is replaced by this unknown one. So it fails in its place, and aborts a transaction around it. */
export const NULL_ARGUMENT = '(null argument)';

/** The commands of one HTTP request. */
export class Commands {
  /** All of them in RESP. */
  readonly resp = new GrowingBytes(FIRST_BYTES);
  count = 0;
  /** Whether the command that is being read has a null, which Upstash's client sends for `undefined` and NaN. */
  hasNull = false;
  /** The arguments of the command that is being read. */
  readonly text = new GrowingBytes(FIRST_BYTES);

  private readonly request = new Request();
  private readonly check: (request: Request) => void;

  /** @param check - Sees each command, and may throw. */
  constructor(check: (request: Request) => void) {
    this.check = check;
  }

  /** Ends an argument: all that was appended to `text` since the last call. */
  endArgument(): void {
    const { request, text } = this;
    request.push(request.ends[request.argc - 1] ?? 0, text.used);
  }

  /** Adds an argument that is a byte string. */
  addArgument(bytes: string | Uint8Array): void {
    if (typeof bytes === 'string') this.text.text(bytes);
    else this.text.copy(bytes, 0, bytes.length);
    this.endArgument();
  }

  /** @throws {BadRequest} */
  endCommand(): void {
    const { request, resp, text } = this;
    if (request.argc === 0) throw new BadRequest('ERR empty command');
    if (this.hasNull) {
      this.forgetCommand();
      this.addArgument(NULL_ARGUMENT);
    }
    request.bytes = text.bytes;
    this.check(request);
    resp.text(`*${request.argc}\r\n`);
    for (let i = 0; i < request.argc; i++) {
      const [start, end] = [request.starts[i] as number, request.ends[i] as number];
      resp.text(`$${end - start}\r\n`);
      resp.copy(text.bytes, start, end);
      resp.text('\r\n');
    }
    this.forgetCommand();
    this.count++;
  }

  private forgetCommand(): void {
    this.request.argc = 0;
    this.text.used = 0;
    this.hasNull = false;
  }
}

/** Reads `["SET", "k", 1]`, or with `isList` an array of such arrays. @throws {BadRequest} */
export function readJsonCommands(body: Uint8Array, isList: boolean, into: Commands): void {
  const reader = new JsonReader(body, into);
  if (isList) reader.array(() => reader.command());
  else reader.command();
  reader.end();
  if (into.count === 0) throw new BadRequest('ERR empty list of commands');
}

class JsonReader {
  private readonly body: Uint8Array;
  private readonly into: Commands;
  private at = 0;

  constructor(body: Uint8Array, into: Commands) {
    this.body = body;
    this.into = into;
  }

  command(): void {
    this.array(() => this.argument());
    this.into.endCommand();
  }

  array(element: () => void): void {
    if (!this.take(OPEN)) throw this.expected('a JSON array');
    if (this.take(CLOSE)) return;
    do element();
    while (this.take(COMMA));
    if (!this.take(CLOSE)) throw this.expected("',' or ']'");
  }

  end(): void {
    if (this.peek() !== undefined) throw this.expected('the end');
  }

  private argument(): void {
    if (this.take(QUOTE)) this.string();
    else this.literal();
    this.into.endArgument();
  }

  private literal(): void {
    const { at: start, body } = this;
    let end = start;
    const isEnd = (byte = COMMA) => byte === COMMA || byte === CLOSE || BLANKS.has(byte);
    while (!isEnd(body[end]) && end - start <= MAX_LITERAL_BYTES) end++;
    const literal = toLatin1(body, start, end);
    if (literal.length > MAX_LITERAL_BYTES || !LITERAL.test(literal)) {
      throw this.expected('a string, a number or a boolean');
    }
    this.into.hasNull ||= literal === 'null';
    this.into.text.copy(body, start, end);
    this.at = end;
  }

  private string(): void {
    const { body } = this;
    for (;;) {
      let end = this.at;
      let byte = body[end] ?? 0;
      while (byte >= SPACE && byte !== QUOTE && byte !== BACKSLASH) byte = body[++end] ?? 0;
      this.into.text.copy(body, this.at, end);
      this.at = end;
      if (byte < SPACE) throw this.expected('the end of a string');
      if (byte === QUOTE) break;
      this.escape();
    }
    this.at++;
  }

  private escape(): void {
    const { at, body } = this;
    const simple = ESCAPES[String.fromCharCode(body[at + 1] ?? 0)];
    if (simple !== undefined) {
      this.into.text.text(simple);
      this.at += 2;
      return;
    }
    const [units] = UNICODE_ESCAPE.exec(toLatin1(body, at, Math.min(at + 12, body.length))) ?? [];
    if (units === undefined) throw this.expected('a valid escape');
    this.into.text.utf8(JSON.parse(`"${units}"`) as string);
    this.at += units.length;
  }

  private peek(): number | undefined {
    while (BLANKS.has(this.body[this.at])) this.at++;
    return this.body[this.at];
  }

  private take(byte: number): boolean {
    if (this.peek() !== byte) return false;
    this.at++;
    return true;
  }

  private expected(what: string): BadRequest {
    return new BadRequest(`ERR failed to parse the body: expected ${what} at byte ${this.at}`);
  }
}

/** The parts of a URL, decoded to byte strings. */
export interface Target {
  readonly path: readonly string[];
  /** The names and values of the query in turn, without the token. A name may have no value. */
  readonly query: readonly string[];
  readonly token: string | undefined;
}

/** A percent sign without two hexadecimal digits stands for itself, as in a browser. */
export function readTarget(url: string): Target {
  const mark = url.indexOf('?');
  const path = (mark < 0 ? url : url.slice(0, mark)).split('/').slice(1);
  if (path.at(-1) === '') path.pop();
  const query: string[] = [];
  let token: string | undefined;
  for (const pair of mark < 0 ? [] : url.slice(mark + 1).split('&')) {
    const [name = '', ...rest] = pair.split('=');
    // A token has no blanks, and may have a plus.
    if (name === '_token') token = percentDecoded(rest.join('='));
    else if (rest.length > 0) query.push(name, rest.join('='));
    else if (name !== '') query.push(name);
  }
  return {
    path: path.map(percentDecoded),
    query: query.map((word) => percentDecoded(word.replaceAll('+', ' '))),
    token,
  };
}

function percentDecoded(text: string): string {
  return text.replace(/%([\da-f]{2})/gi, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}
