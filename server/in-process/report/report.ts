/** Writes the report of a test: the console's page, with a recording in place of a connection. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Report, ReportEvent } from '../../../console/data/setup.js';
import { countVisibleKeys } from '../../../datatypes/keyspace/slot-keys.js';
import { A_STRING, check, checkOptions } from '../../../protocol/checks.js';
import { withOwnErrors } from '../../../protocol/own-error.js';
import { Page } from '../../http/page.js';
import type { Server } from '../../server.js';
import { DataReader, type RunCommand } from './data.js';
import { MAX_EVENTS, type Recorded, type Recorder, TEST_CLIENT } from './recorder.js';
import { withoutEchoedPasswords, withoutSecrets } from './secrets.js';

export interface ReportOptions {
  /** The heading, such as the name of the test. Default: `Report`. */
  readonly title?: string;
  /** Why the test failed: an error or a message. */
  readonly error?: unknown;
}

/** @internal */
export interface Reported {
  /** Empty for a single server. */
  readonly node: string;
  readonly engine: Server;
  /** Null if commands are not recorded. */
  readonly recorder: Recorder | null;
  /** Null for a server whose data is not wanted, such as a replica in a cluster. */
  readonly run: RunCommand | null;
}

/** Returns the absolute path. @internal */
export function writeReport(
  path: string,
  servers: readonly Reported[],
  options: ReportOptions,
): string {
  check('write a report', 'the path', A_STRING, path);
  checkOptions('write a report', options, {
    title: A_STRING,
    error: { what: 'anything', fits: () => true },
  });
  const { error, title = 'Report' } = options;
  const timeline = timelineOf(servers);
  const report: Report = {
    title,
    failure: error === undefined ? null : failureText(error),
    ...timeline,
    ...dataOf(servers, timeline.events ?? []),
  };
  withOwnErrors(() => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, new Page().saved({ report }));
  });
  return resolve(path);
}

const MAX_FAILURE_LENGTH = 20_000;

/** Runners colour their messages for a terminal. */
function failureText(error: unknown): string {
  const { message = error } = Object(error) as { message?: unknown };
  const text = String(message).replace(/\p{Cc}\[[\d;]*m/gu, '');
  return withoutEchoedPasswords(text.trim().slice(0, MAX_FAILURE_LENGTH));
}

/** `cluster.call` finds the node of a key by trying one. */
function isRouting(event: Recorded['event']): boolean {
  return (
    event.kind === 'command' && event.client === TEST_CLIENT && event.reply.startsWith('-MOVED')
  );
}

function timelineOf(servers: readonly Reported[]) {
  const recorders = servers.flatMap(({ recorder }) => recorder ?? []);
  const all = servers
    .flatMap(({ node, recorder }) =>
      (recorder?.events.toArray() ?? []).map((one) => ({ ...one, node })),
    )
    .filter(({ event, node }) => node === '' || !isRouting(event))
    .sort((a, b) => a.order - b.order);
  const events = all.slice(-MAX_EVENTS).map(
    ({ event, node }): ReportEvent => ({
      ...(event.kind === 'command' ? withoutSecrets(event) : event),
      node,
    }),
  );
  const dropped = recorders.reduce((sum, one) => sum + one.dropped, 0);
  return {
    events: recorders.length === 0 ? null : events,
    droppedEvents: dropped + all.length - events.length,
    startMs: recorders[0]?.startMs ?? 0,
    endMs: recorders[0]?.nowMs ?? 0,
    isClockManual: servers[0]?.engine.context.clock.isMovedByHand === true,
  };
}

/** The keys of the latest events come first, so that they are there if the room is not enough for all. */
function dataOf(servers: readonly Reported[], events: readonly ReportEvent[]) {
  const reader = new DataReader();
  const readable = servers.flatMap(({ run, ...server }) =>
    run === null ? [] : [{ ...server, run }],
  );
  const pause = (isPaused: boolean) => {
    for (const { recorder } of servers) if (recorder !== null) recorder.isPaused = isPaused;
  };
  let total = 0;
  pause(true);
  try {
    for (const { db, keys } of events.toReversed()) {
      for (const key of keys) for (const { run } of readable) reader.add(run, db, key);
    }
    for (const { engine, run } of readable) {
      for (const database of engine.context.keyspace.databases) {
        if (countVisibleKeys(database) > 0) reader.addAll(run, database.id);
        total += countVisibleKeys(database);
      }
    }
  } finally {
    pause(false);
  }
  return { keys: reader.keys, droppedKeys: Math.max(0, total - reader.keys.length) };
}
