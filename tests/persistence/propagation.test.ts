import t from 'tap';
import { Destination, Propagation, type PropagationSink } from '../../persistence/propagation.js';
import { Request } from '../../protocol/request.js';
import { RequestParser } from '../../protocol/request-parser.js';
import { startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const DEBUG = { config: { 'enable-debug-command': 'yes' } };

/** Records requests as text: the database's number, then the words. */
class Recorder implements PropagationSink {
  readonly destination: number;
  readonly requests: string[] = [];

  constructor(destination: number = Destination.all) {
    this.destination = destination;
  }

  write(database: number, bytes: Uint8Array, start: number, end: number): void {
    const words = Buffer.from(bytes.subarray(start, end)).toString('latin1').split('\r\n');
    this.requests.push(
      [database, ...words.filter((_, i) => i % 2 === 0 && i > 0)].join(' ').trim(),
    );
  }

  take(): string[] {
    return this.requests.splice(0);
  }
}

t.test(
  'Several requests of a unit are wrapped in MULTI and EXEC, a single one is not',
  async (t) => {
    const propagation = new Propagation();
    const recorder = new Recorder();
    propagation.add(recorder);
    propagation.queueWords(3, ['SET', Buffer.from('k'), 'x'.repeat(5000)]);
    t.equal(propagation.isPending, true);
    propagation.propagatePending();
    t.equal(propagation.isPending, false);
    t.strictSame(recorder.take(), [`3 SET k ${'x'.repeat(5000)}`]);
    propagation.queueWords(3, ['DEL', 'a']);
    propagation.queueWords(4, ['DEL', 'b']);
    propagation.propagatePending();
    t.strictSame(recorder.take(), ['-1 MULTI', '3 DEL a', '4 DEL b', '-1 EXEC']);
    propagation.propagatePending();
    t.strictSame(recorder.take(), [], 'an empty unit sends nothing');
  },
);

slowTest('A long unit is written in parts within one MULTI and EXEC', async (t) => {
  const propagation = new Propagation();
  const lengths: number[] = [];
  propagation.add({
    destination: Destination.all,
    write: (_database, _bytes, start, end) => lengths.push(end - start),
  });
  const value = Buffer.alloc(20 * 1024 * 1024);
  for (let i = 0; i < 3; i++) propagation.queueWords(0, ['SET', 'k', value]);
  t.equal(lengths.length, 3, 'MULTI and two requests are out before the unit ends');
  propagation.propagatePending();
  t.equal(propagation.isPending, false);
  const [set] = lengths.slice(1);
  t.strictSame(lengths, [
    '*1\r\n$5\r\nMULTI\r\n'.length,
    set,
    set,
    set,
    '*1\r\n$4\r\nEXEC\r\n'.length,
  ]);
  lengths.length = 0;
  propagation.queueWords(0, ['SET', 'k', value]);
  propagation.propagatePending();
  t.strictSame(lengths, [set], 'one request needs neither, however long it is');
});

t.test(
  'A request is propagated as an array of bulk strings, in whatever form it arrived',
  async (t) => {
    const written: string[] = [];
    const propagation = new Propagation();
    propagation.add({
      destination: Destination.all,
      write: (_database, bytes, start, end) => {
        written.push(Buffer.from(bytes.subarray(start, end)).toString('latin1'));
      },
    });
    const long = 'y'.repeat(300);
    const shortest = `*2\r\n$3\r\nDEL\r\n$300\r\n${long}\r\n`;
    const forms = [shortest, `DEL ${long}\r\n`];
    for (const form of forms) {
      const parser = new RequestParser();
      const request = new Request();
      const limits = { maxBulkBytes: 512, authenticated: true };
      const bytes = Buffer.from(`xx${form}PING\r\n`, 'latin1');
      // The request arrives in two pieces, and the bytes before it are dropped in between.
      parser.rewind(2);
      parser.parse(bytes, 14, request, limits);
      parser.moved(0, request);
      parser.parse(bytes.subarray(2), bytes.length - 2, request, limits);
      propagation.queue(0, request);
      propagation.propagatePending();
    }
    t.strictSame(written, [shortest, shortest]);
  },
);

t.test('A request is propagated only to its destinations', async (t) => {
  const propagation = new Propagation();
  const file = new Recorder(Destination.appendOnlyFile);
  const replica = new Recorder(Destination.replicas);
  propagation.add(file);
  propagation.queueWords(0, ['PUBLISH', 'c', 'm'], Destination.replicas);
  t.equal(propagation.isPending, false, 'nobody is there to get it');
  propagation.add(replica);
  propagation.queueWords(0, ['PUBLISH', 'c', 'm'], Destination.replicas);
  propagation.queueWords(0, ['DEL', 'a']);
  propagation.propagatePending();
  t.strictSame(file.take(), ['0 DEL a']);
  t.strictSame(replica.take(), ['-1 MULTI', '0 PUBLISH c m', '0 DEL a', '-1 EXEC']);
  propagation.remove(replica);
  propagation.queueWords(0, ['PUBLISH', 'c', 'm'], Destination.replicas);
  t.equal(propagation.isPending, false);
});

t.test(
  'Commands are propagated unchanged, or as other commands with the same effect',
  async (t) => {
    const { call, clock, server } = await startServer(t);
    const recorder = new Recorder();
    server.engine.context.effects.addSink(recorder);
    await call('set', 'k', 'v');
    await call('get', 'k');
    t.strictSame(recorder.take(), ['0 set k v'], 'reading sends nothing');
    await call('del', 'absent');
    t.strictSame(recorder.take(), [], 'nor does what changed nothing');
    await call('incrbyfloat', 'n', '1.5');
    t.strictSame(recorder.take(), ['0 SET n 1.5 KEEPTTL']);
    await call('set', 'k', 'v', 'px', '100');
    t.strictSame(recorder.take(), [`0 set k v PXAT ${clock.now() + 100}`]);
    await clock.advance(200);
    await call('get', 'k');
    t.strictSame(recorder.take(), ['0 UNLINK k'], 'the end of a key is sent by itself');
    await call('select', '5');
    await call('flushdb');
    t.strictSame(recorder.take(), ['5 flushdb']);
    server.engine.context.effects.removeSink(recorder);
    await call('set', 'k', 'v');
    t.strictSame(recorder.take(), []);
  },
);

t.test(
  'When a part of a unit is lost, no sink keeps any of it, and the next unit is complete',
  async (t) => {
    const propagation = new Propagation();
    const kept: string[] = [];
    let sent: string[] = [];
    let isFull = false;
    propagation.add({
      destination: Destination.all,
      write: (_database, bytes, start, end) => {
        if (isFull) throw new RangeError('Array buffer allocation failed');
        sent.push(Buffer.from(bytes.subarray(start, Math.min(end, start + 40))).toString('latin1'));
      },
      discardTransaction: () => {
        sent = [];
      },
    });
    const settle = () => {
      propagation.propagatePending();
      kept.push(...sent.splice(0));
    };
    const long = Buffer.alloc(20 * 1024 * 1024);
    for (const value of [long, long]) propagation.queueWords(0, ['SET', 'k', value]);
    t.equal(sent.length, 2, 'a part is out');
    isFull = true;
    t.throws(() => propagation.propagatePending(), RangeError);
    propagation.discardUnit();
    isFull = false;
    propagation.queueWords(0, ['DEL', 'the rest']);
    settle();
    propagation.queueWords(0, ['DEL', 'k']);
    settle();
    t.strictSame(kept, ['*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n']);
  },
);

t.test('Changes of hash fields are propagated without fields that have expired', async (t) => {
  const { call, clock, server } = await startServer(t, DEBUG);
  await call('debug', 'set-active-expire', '0');
  await call('hset', 'h', 'a', '1', 'b', '2', 'c', '3', 'd', '4');
  await call('hpexpire', 'h', '100', 'fields', '1', 'old');
  await call('hsetex', 'h', 'px', '100', 'fields', '1', 'old', 'x');
  await clock.advance(200);
  const recorder = new Recorder();
  server.engine.context.effects.addSink(recorder);
  const time = String(clock.now() + 1000);
  await call('hexpire', 'h', '1', 'nx', 'fields', '2', 'old', 'a');
  t.strictSame(recorder.take(), [`0 HPEXPIREAT h ${time} nx FIELDS 1 a`]);
  await call('hpexpireat', 'h', time, 'fields', '2', 'b', 'old');
  t.strictSame(recorder.take(), [`0 HPEXPIREAT h ${time} FIELDS 1 b`]);
  await call('hpersist', 'h', 'fields', '2', 'old', 'a');
  t.strictSame(recorder.take(), ['0 HPERSIST h FIELDS 1 a']);
  await call('hgetdel', 'h', 'fields', '2', 'a', 'old');
  t.strictSame(recorder.take(), ['0 HDEL h a']);
  await call('hdel', 'h', 'old', 'b');
  t.strictSame(recorder.take(), ['0 HDEL h b']);
  await call('hdel', 'h', 'c', 'd');
  t.strictSame(recorder.take(), ['0 hdel h c d'], 'unchanged when all fields were found');
});

t.test('Expired keys that SCAN or RANDOMKEY meets are deleted one by one', async (t) => {
  const { call, clock, server } = await startServer(t, DEBUG);
  await call('debug', 'set-active-expire', '0');
  const recorder = new Recorder();
  for (const [name, ...rest] of [['scan', '0'], ['randomkey']] as const) {
    await call('psetex', 'a', '100', 'x');
    await call('psetex', 'b', '100', 'x');
    await clock.advance(200);
    server.engine.context.effects.addSink(recorder);
    await call(name, ...rest);
    t.strictSame(recorder.take().sort(), ['0 UNLINK a', '0 UNLINK b']);
    server.engine.context.effects.removeSink(recorder);
  }
  await call('mset', 'a', '1', 'b', '2');
  await call('pexpire', 'a', '100');
  await call('pexpire', 'b', '100');
  await clock.advance(200);
  server.engine.context.effects.addSink(recorder);
  await call('multi');
  await call('scan', '0');
  await call('exec');
  t.equal(recorder.take()[0], '-1 MULTI', 'but a transaction stays one');
});
