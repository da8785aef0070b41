/** BullMQ, the most used job queue, works on this server. It uses Lua scripts, streams and blocking commands. */

import {
  FlowProducer,
  type Job,
  type Processor,
  Queue,
  QueueEvents,
  RateLimitError,
  Worker,
  type WorkerOptions,
} from 'bullmq';
import t, { type Test } from 'tap';
import type { ServerOptions } from '../../../api/index.js';
import { createServer, ManualClock, type ValkeyServer } from '../../../in-process/index.js';
import { closing } from '../../helpers/closing.js';

/** A queue on its own server. */
interface TestQueue {
  readonly server: ValkeyServer;
  readonly queue: Queue;
  readonly events: QueueEvents;
  readonly connection: { readonly host: string; readonly port: number };
  /** Starts a worker that is closed when the test ends. */
  work(processor: Processor, options?: Partial<WorkerOptions>): Worker;
}

async function startQueue(t: Test, options: ServerOptions = {}): Promise<TestQueue> {
  const server = await createServer(options);
  const connection = { host: '127.0.0.1', port: server.port };
  const queue = new Queue('jobs', { connection });
  const events = new QueueEvents('jobs', { connection, lastEventId: '0' });
  const workers: Worker[] = [];
  t.teardown(async () => {
    await Promise.all(workers.map((worker) => worker.close(true)));
    await Promise.all([queue.close(), events.close()]);
    await server.close();
  });
  await Promise.all([queue.waitUntilReady(), events.waitUntilReady()]);
  const work = (processor: Processor, options: Partial<WorkerOptions> = {}): Worker => {
    const worker = new Worker('jobs', processor, { connection, ...options });
    workers.push(worker);
    return worker;
  };
  return { server, queue, events, connection, work };
}

/** Resolves when `count` jobs are completed, with their names in that order. */
function namesOfCompleted(worker: Worker, count: number): Promise<string[]> {
  const names: string[] = [];
  return new Promise((resolve) => {
    worker.on('completed', (job: Job) => {
      names.push(job.name);
      if (names.length === count) resolve(names);
    });
  });
}

t.test('BullMQ runs jobs in the order they were added, and keeps their results', async (t) => {
  const { queue, events, work } = await startQueue(t);
  const jobs = await queue.addBulk(
    ['one', 'two', 'three'].map((name) => ({ name, data: { text: `${name} \u00e9` } })),
  );
  t.equal(await queue.getWaitingCount(), 3);
  const worker = work(async (job) => `${job.data.text}!`);
  t.strictSame(await namesOfCompleted(worker, 3), ['one', 'two', 'three']);
  const [first] = jobs;
  t.equal(await first?.waitUntilFinished(events), 'one \u00e9!');
  t.matchStrict(await queue.getJobCounts(), { completed: 3, waiting: 0, active: 0, failed: 0 });
  t.equal(await (await queue.getJob('2'))?.getState(), 'completed');
});

t.test('BullMQ runs jobs by their priority', async (t) => {
  const { queue, work } = await startQueue(t);
  for (const priority of [10, 1, 5]) await queue.add(`at ${priority}`, {}, { priority });
  await queue.add('at once', {});
  t.strictSame(await queue.getCountsPerPriority([0, 1, 5, 10]), { 0: 1, 1: 1, 5: 1, 10: 1 });
  const worker = work(async () => {});
  t.strictSame(await namesOfCompleted(worker, 4), ['at once', 'at 1', 'at 5', 'at 10']);
});

t.test('BullMQ runs delayed jobs after their delay', async (t) => {
  const { queue, work } = await startQueue(t);
  const timestamp = Date.now();
  await queue.add('later', {}, { delay: 150, timestamp });
  await queue.add('soon', {}, { delay: 30, timestamp });
  await queue.add('now', {});
  t.equal(await queue.getDelayedCount(), 2);
  const waits = new Map<string, number>();
  const worker = work(async (job) => waits.set(job.name, Date.now() - job.timestamp));
  t.strictSame(await namesOfCompleted(worker, 3), ['now', 'soon', 'later']);
  t.ok(Number(waits.get('later')) >= 150, `${waits.get('later')} ms`);
});

t.test('BullMQ retries failed jobs with exponential backoff', async (t) => {
  const { queue, events, work } = await startQueue(t);
  const fails = async (job: Job): Promise<string> => {
    if (job.attemptsMade < 2) throw new Error(`attempt ${job.attemptsMade}`);
    return 'done';
  };
  work(fails);
  const backoff = { type: 'exponential', delay: 10 } as const;
  const stubborn = await queue.add('stubborn', {}, { attempts: 3, backoff });
  t.equal(await stubborn.waitUntilFinished(events), 'done');
  const hopeless = await queue.add('hopeless', {}, { attempts: 2, backoff });
  await t.rejects(hopeless.waitUntilFinished(events), { message: 'attempt 1' });
  const [failed] = await queue.getFailed();
  t.matchStrict(failed, { name: 'hopeless', failedReason: 'attempt 1', attemptsMade: 2 });
  t.equal(failed?.stacktrace?.length, 2);
});

t.test('BullMQ runs child jobs before their parent, and passes their results to it', async (t) => {
  const { queue, events, connection, work } = await startQueue(t);
  const flows = closing(t, new FlowProducer({ connection }));
  const child = (name: string) => ({ name, queueName: 'jobs', data: {} });
  const tree = await flows.add({
    name: 'parent',
    queueName: 'jobs',
    data: {},
    children: [{ ...child('left'), children: [child('leaf')] }, child('right')],
  });
  t.equal(await tree.job.getState(), 'waiting-children');
  const worker = work(async (job) => {
    const values = Object.values(await job.getChildrenValues());
    return [job.name, ...values.map(String).sort()].join(' ');
  });
  const names = namesOfCompleted(worker, 4);
  t.equal(await tree.job.waitUntilFinished(events), 'parent left leaf right');
  t.equal((await names).at(-1), 'parent');
  t.equal(await queue.getCompletedCount(), 4);
});

t.test('BullMQ fails a parent when its child fails with failParentOnFailure', async (t) => {
  const { events, connection, work } = await startQueue(t);
  const flows = closing(t, new FlowProducer({ connection }));
  const failing = { name: 'child', queueName: 'jobs', opts: { failParentOnFailure: true } };
  const tree = await flows.add({ name: 'parent', queueName: 'jobs', children: [failing] });
  work(async (job) => {
    throw new Error(`${job.name} fails`);
  });
  await t.rejects(tree.job.waitUntilFinished(events), { message: /child .* failed/ });
});

t.test('BullMQ limits the number of jobs per duration', async (t) => {
  const clock = new ManualClock();
  const { queue, work } = await startQueue(t, { clock });
  await queue.addBulk(Array.from({ length: 5 }, (_, i) => ({ name: `job ${i}`, data: {} })));
  const beganAtMs = clock.now();
  const startsMs: number[] = [];
  const limiter = { max: 2, duration: 200 };
  const worker = work(async () => startsMs.push(clock.now() - beganAtMs), { limiter });
  await namesOfCompleted(worker, 2);
  for (const count of [2, 1]) {
    const done = namesOfCompleted(worker, count);
    await clock.advance(200);
    await done;
  }
  t.strictSame(startsMs, [0, 0, 200, 200, 400]);
});

t.test('BullMQ retries a job later when its worker throws a RateLimitError', async (t) => {
  const { queue, events, work } = await startQueue(t);
  let refusals = 0;
  const worker: Worker = work(
    async () => {
      if (refusals++ > 0) return 'at last';
      await worker.rateLimit(50);
      throw new RateLimitError();
    },
    { limiter: { max: 1, duration: 500 } },
  );
  const job = await queue.add('patient', {});
  t.equal(await job.waitUntilFinished(events), 'at last');
  t.equal(refusals, 2);
});

t.test('BullMQ emits an event for each step of a job', async (t) => {
  const { queue, events, work } = await startQueue(t);
  const heard: string[] = [];
  const done = new Promise<void>((resolve) => {
    for (const event of ['added', 'waiting', 'active', 'progress', 'completed'] as const) {
      events.on(event, (details: { jobId: string; data?: unknown }) => {
        heard.push(
          `${event} ${details.jobId}${details.data === undefined ? '' : ` ${details.data}`}`,
        );
        if (event === 'completed') resolve();
      });
    }
  });
  work((job) => job.updateProgress(50));
  await queue.add('watched', {}, { jobId: 'mine' });
  await done;
  t.strictSame(heard, [
    ...['added mine', 'waiting mine', 'active mine', 'progress mine 50', 'completed mine'],
  ]);
});

t.test('BullMQ gives a stalled job to another worker', async (t) => {
  const { queue, events, work } = await startQueue(t);
  const loses = { lockDuration: 100, skipLockRenewal: true, skipStalledCheck: true };
  const lost = work(() => new Promise(() => {}), loses);
  const taken = new Promise((resolve) => lost.once('active', resolve));
  const job = await queue.add('stalled', {});
  await taken;
  const stalled = new Promise((resolve) => events.once('stalled', resolve));
  work(async () => 'by another', { stalledInterval: 50 });
  t.matchStrict(await stalled, { jobId: job.id });
  t.equal(await job.waitUntilFinished(events), 'by another');
});

t.test('BullMQ pauses a queue, deduplicates jobs, repeats them, and cleans up', async (t) => {
  const { queue, work } = await startQueue(t);
  await queue.pause();
  for (const word of ['once', 'twice']) {
    await queue.add(word, {}, { deduplication: { id: 'same' } });
  }
  t.matchStrict(await queue.getJobCounts('wait'), { wait: 1 });
  const worker = work(async () => {});
  const completed = namesOfCompleted(worker, 1);
  await queue.resume();
  t.strictSame(await completed, ['once']);
  const repeated = namesOfCompleted(worker, 2);
  await queue.upsertJobScheduler('every', { every: 30 }, { name: 'again' });
  t.strictSame(await repeated, ['again', 'again']);
  t.equal(await queue.removeJobScheduler('every'), true);
  t.equal((await queue.clean(0, 100, 'completed')).length >= 3, true);
});

t.test('BullMQ deletes all keys of a queue that is obliterated', async (t) => {
  const { server, queue, work } = await startQueue(t);
  const worker = work(async (job) => {
    if (job.name === 'bad') throw new Error('bad');
  });
  const done = namesOfCompleted(worker, 1);
  await queue.addBulk(['bad', 'good'].map((name) => ({ name, data: {} })));
  await done;
  await worker.close();
  await queue.addBulk([
    { name: 'late', data: {}, opts: { delay: 100_000 } },
    { name: 'urgent', data: {}, opts: { priority: 3 } },
    { name: 'waiting', data: {} },
  ]);
  t.ok(Number(await server.call('DBSIZE')) > 5);
  await queue.obliterate();
  t.strictSame(await server.call('KEYS', 'bull:jobs:*'), []);
});

t.test('a manual clock runs a delayed job and its retries, if Date.now follows it', async (t) => {
  const clock = new ManualClock();
  t.capture(Date, 'now', () => clock.now());
  const { queue, work } = await startQueue(t, { clock });
  const [startMs, minutes] = [clock.now(), []];
  await work(async () => {
    minutes.push(Math.round((Date.now() - startMs) / 60_000));
    if (minutes.length < 3) throw new Error('The mail server is down');
  }).waitUntilReady();
  const job = await queue.add('remind', {}, { delay: 3_600_000, attempts: 3, backoff: 600_000 });
  await clock.advance(89 * 60_000);
  t.strictSame(minutes, [60, 70, 80]);
  t.equal(await job.getState(), 'completed');
});
