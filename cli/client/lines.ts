/** Runs commands that are given as lines: from a file or a pipe, or typed at the prompt. */
import { lineWords } from '../../protocol/split-words.js';
import { print, printError } from './output.js';
import { type CliSession, WrongDatabase } from './session.js';

/** Splitting a line takes an array element for each byte. */
const MAX_LINE_BYTES = 64 * 1024 * 1024;
/** In the numbered format, a slower command is followed by its duration. */
const SLOW_SECONDS = 0.5;
const CLEAR_SCREEN = '\x1b[H\x1b[2J';

export interface LineSource {
  /** Resolves to a byte string, or to undefined at the end. */
  next(): Promise<string | undefined>;
  /** Wraps the printing of a message that arrives while `next` waits. */
  readonly aroundMessage?: (show: () => Promise<unknown>) => Promise<unknown>;
}

export function standardInput(): LineSource {
  const lines = readLines();
  return { next: async () => (await lines.next()).value };
}

/** `readline` would also end a line at a carriage return. */
async function* readLines(): AsyncGenerator<string, undefined> {
  let rest = '';
  for await (const chunk of process.stdin.setEncoding('latin1')) {
    const lines = (chunk as string).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() as string;
    yield* lines;
    if (rest.length > MAX_LINE_BYTES)
      throw new Error('A line is longer than 64 MiB. Send it with -x or --pipe.');
  }
  yield rest;
}

/**
 * As in valkey-cli, the next command reconnects after a failure. A script ends only if it follows messages or MONITOR, or a SELECT fails.
 *
 * @returns The exit code: 1 if the last attempt to connect has failed, or one for a line of a script.
 */
export async function runLines(session: CliSession, source: LineSource): Promise<number> {
  const isScript = source.aroundMessage === undefined;
  let hasLostLine = false;
  const report = (error: Error): Promise<unknown> => {
    const endsScript = session.state.isMonitoring || error instanceof WrongDatabase;
    if (endsScript && isScript) throw error;
    const isLost = session.isConnected && session.connection.failure !== null;
    if (isLost || error.name === 'SyntaxError') session.disconnect();
    return printError(error.message);
  };
  session.readsLines = true;
  await session.connect().catch(report);
  for (;;) {
    const next = source.next();
    await session.followMessages(next, source.aroundMessage).catch((error: Error) => {
      if (source.aroundMessage === undefined) throw error;
      return source.aroundMessage(() => report(error));
    });
    const line = await next;
    if (line === undefined) break;
    const words = lineWords(line);
    if (words === null) await print('Invalid argument(s)\n');
    else if (/^(quit|exit)$/i.test(words[0] ?? '')) break;
    else if (words.length > 0) {
      await runLine(session, words).catch(report);
      hasLostLine ||= isScript && session.isUnreachable;
    }
  }
  return hasLostLine || session.isUnreachable ? 1 : 0;
}

/** A line may begin with a number of repetitions. */
export function withoutCount(words: readonly string[]): readonly string[] {
  return words.length > 1 && /^([+-]?\d+)?$/.test(words[0] ?? '') ? words.slice(1) : words;
}

async function runLine(session: CliSession, words: readonly string[]): Promise<unknown> {
  const [first = '', host = '', port] = words;
  const request = withoutCount(words);
  const count = request === words ? 1 : Number(first);
  if (count <= 0 || count >= 2 ** 63)
    return print('Invalid valkey-cli repeat command option value.\n');
  if (/^clear$/i.test(first) && words.length === 1) return process.stdout.write(CLEAR_SCREEN);
  if (/^connect$/i.test(first) && words.length === 3) {
    session.address = { host, port: Number(port) };
    return session.connect();
  }
  const start = process.uptime();
  await session.run(request, count);
  const seconds = process.uptime() - start;
  return (
    seconds >= SLOW_SECONDS &&
    session.options.format === 'numbered' &&
    print(`(${seconds.toFixed(2)}s)\n`)
  );
}
