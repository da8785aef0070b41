/** A program that is a cluster by itself: one node with all slots, or some. */

import { setTimeout } from 'node:timers/promises';
import type { Test } from 'tap';
import { closing } from './closing.js';
import { freePort } from './ports.js';
import { startProgram } from './program.js';
import { startReference } from './reference.js';
import { connect, type WireConnection } from './wire.js';

const SETTINGS = ['--cluster-enabled', 'yes', '--cluster-require-full-coverage', 'no'];

export interface LoneNodeOptions {
  readonly settings?: readonly string[];
  /** Ranges, each with its first and last slot. */
  readonly slots?: readonly number[];
}

async function join(wire: WireConnection, slots: readonly number[] = [0, 16_383]) {
  await wire.send(['CLUSTER', 'ADDSLOTSRANGE', ...slots.map(String)]);
  while (!`${await wire.send(['CLUSTER', 'INFO'])}`.includes('cluster_state:ok')) {
    await setTimeout(50);
  }
  return wire;
}

/** Starts this project's server. Resolves when it serves the slots. */
export async function startLoneNode(
  t: Test,
  { settings = [], slots }: LoneNodeOptions = {},
): Promise<WireConnection> {
  const [port, bus] = [await freePort(), await freePort()];
  const own = ['--port', `${port}`, '--cluster-port', `${bus}`, '--save', ''];
  await startProgram(t, [...own, ...SETTINGS, ...settings]).says('Ready to accept connections');
  const wire = closing(t, await connect(port));
  return join(wire, slots);
}

/** As `startLoneNode`, with Valkey, which must be on this machine. */
export async function startRealLoneNode(
  t: Test,
  { settings = [], slots }: LoneNodeOptions = {},
): Promise<WireConnection> {
  const bus = ['--cluster-port', `${await freePort()}`];
  const { wire } = await startReference(t, [...SETTINGS, ...bus, ...settings]);
  return join(wire, slots);
}
