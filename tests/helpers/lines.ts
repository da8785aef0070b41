/** Requests as lines of words, for tests that are tables of requests and replies. */
import type { Test } from 'tap';
import { Destination } from '../../persistence/propagation.js';
import { Decoder } from '../../protocol/reply-decoder.js';
import { startServer } from './server.js';
import { connect } from './wire.js';

/** `""` stands for the empty word. */
const wordsOf = (line: string) => line.split(' ').map((word) => (word === '""' ? '' : word));

export async function startForLines(t: Test, config: Record<string, string> = {}) {
  const started = await startServer(t, {
    config: { 'notify-keyspace-events': 'EA', ...config },
    listen: true,
  });
  const { effects } = started.server.engine.context;
  const decoder = new Decoder();
  effects.addSink({
    destination: Destination.replicas,
    write: (_database, bytes, start, end) => decoder.add(Buffer.from(bytes.subarray(start, end))),
  });
  const [listener, wire] = [await connect(started.port), await connect(started.port)];
  t.teardown(() => [listener, wire].forEach((one) => void one.close()));
  await listener.send(['HELLO', '3']);
  listener.socket.write('PSUBSCRIBE __keyevent@*\r\n');
  await listener.nextPush();
  /** The reply, or the message of an error reply. */
  const say = (line: string) => started.call(...wordsOf(line)).catch((error) => error.message);
  return {
    ...started,
    say,
    /** Checks the reply to each request. */
    async expect(rows: readonly (readonly [line: string, reply: unknown])[]) {
      for (const [line, reply] of rows) t.strictSame(await say(line), reply, line);
    },
    /** The bytes of the replies in RESP2 and RESP3, with a space for each line end. */
    async inBothProtocols(line: string) {
      const replies = await wire.pipeline([
        ['HELLO', '2'],
        wordsOf(line),
        ['HELLO', '3'],
        wordsOf(line),
      ]);
      return [replies[1], replies[3]].map((reply) => `${reply}`.replaceAll('\r\n', ' ').trim());
    },
    /** The requests that were propagated since the last call. */
    propagated() {
      const lines: string[] = [];
      for (let words = decoder.next(); Array.isArray(words); words = decoder.next())
        lines.push(words.join(' '));
      return lines;
    },
    /** The keyspace events since the last call. */
    async events() {
      const names: string[] = [];
      effects.notify(
        started.server.engine.context.keyspace.databases[0],
        1,
        'end',
        Buffer.from('k'),
      );
      await started.call('PING');
      for (;;) {
        const [, name] = /__:(\S+)/.exec(`${await listener.nextPush()}`) ?? [];
        if (name === 'end') return names;
        names.push(name);
      }
    },
  };
}
