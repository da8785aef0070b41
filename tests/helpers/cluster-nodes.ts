/** Small clusters of programs: nodes of ours, and of Valkey. */

import type { ChildProcess } from 'node:child_process';
import type { Test } from 'tap';
import { closing } from './closing.js';
import { freePort } from './ports.js';
import { startProgram } from './program.js';
import { type RealVersion, startReference } from './reference.js';
import { until } from './until.js';
import { connect, type WireConnection } from './wire.js';

export type Kind = 'ours' | 'real' | RealVersion;

export interface ClusterProgram {
  readonly kind: Kind;
  readonly port: number;
  readonly bus: number;
  readonly id: string;
  readonly process: ChildProcess;
  /** Sends words that are separated by spaces. */
  ask(request: string): Promise<string>;
  connect(): Promise<WireConnection>;
  /** The node's log; empty for Valkey. */
  log(): string;
}

const SETTINGS: Readonly<Record<string, string | number>> = {
  save: '',
  'cluster-enabled': 'yes',
  'cluster-node-timeout': 3000,
  'enable-debug-command': 'yes',
};

export async function startClusterNode(
  t: Test,
  kind: Kind,
  more: Readonly<Record<string, string | number>> = {},
): Promise<ClusterProgram> {
  const bus = await freePort();
  const settings = { ...SETTINGS, 'cluster-port': bus, ...more };
  const words = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  let port: number;
  let process: ChildProcess;
  let log = () => '';
  if (kind !== 'ours') {
    const program = kind === 'real' ? undefined : kind.program;
    ({ port, process } = await startReference(t, words, program));
  } else {
    port = await freePort();
    const program = startProgram(t, ['--port', `${port}`, '--bind', '127.0.0.1', ...words]);
    await program.says('Ready to accept connections');
    process = program.process;
    log = program.stdout;
  }
  const open = async () => {
    return closing(t, await connect(port));
  };
  const wire = await open();
  const ask = async (request: string) => `${await wire.send(request.split(' '))}`;
  const id = (await ask('CLUSTER MYID')).slice(5, 45);
  return { kind, port, bus, id, process, ask, connect: open, log };
}

/** Makes a cluster of primaries: the first one gets the first part of the slots, and so on. */
export async function formCluster(nodes: readonly ClusterProgram[]): Promise<void> {
  const [first, ...others] = nodes;
  const slotAt = (i: number) => Math.floor((i * 16_384) / nodes.length);
  for (const [i, node] of nodes.entries()) {
    await node.ask(`CLUSTER ADDSLOTSRANGE ${slotAt(i)} ${slotAt(i + 1) - 1}`);
    await node.ask(`CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
  }
  for (const { bus, port } of others) await first?.ask(`CLUSTER MEET 127.0.0.1 ${port} ${bus}`);
  const isWhole = new RegExp(`state:ok[^]*known_nodes:${nodes.length}`);
  for (const node of nodes) {
    await until(
      async () => isWhole.test(await node.ask('CLUSTER INFO')),
      'a node sees the whole cluster',
    );
  }
}

/** Has a new node join as the replica of another. Resolves when it has the data. */
export async function addReplica(primary: ClusterProgram, replica: ClusterProgram): Promise<void> {
  await replica.ask(`CLUSTER MEET 127.0.0.1 ${primary.port} ${primary.bus}`);
  await until(
    async () => (await replica.ask(`CLUSTER REPLICATE ${primary.id}`)).startsWith('+OK'),
    'a replica knows its primary',
  );
  await until(
    async () => (await replica.ask('INFO replication')).includes('link_status:up'),
    'a replica is in sync',
  );
}

/** A line for each node that a node knows, by ID: its ID, its primary, whether it answers, and its slots. */
async function viewOf({ ask }: ClusterProgram): Promise<string[]> {
  const lines = (await ask('CLUSTER NODES')).split('\r\n')[1]?.trimEnd().split('\n') ?? [];
  return lines.sort().map((line) => {
    const [id, , flags = '', primary, , , , , ...slots] = line.split(' ');
    return [id, primary, /fail|handshake/.test(flags) ? 'silent' : 'there', ...slots].join(' ');
  });
}

/** Waits until these nodes serve requests, know each other, and agree on roles and slots. */
export async function untilAgreed(nodes: readonly ClusterProgram[]): Promise<void> {
  let views: string[] = [];
  const isAgreed = async () => {
    const known = await Promise.all(nodes.map(viewOf));
    const isAsked = (line: string) => nodes.some(({ id }) => line.startsWith(id));
    views = known.map((lines) => lines.filter(isAsked).join('\n'));
    const infos = await Promise.all(nodes.map(({ ask }) => ask('CLUSTER INFO')));
    return new Set(views).size === 1 && infos.every((info) => info.includes('state:ok'));
  };
  await until(isAgreed, 'all nodes agree').catch((error) => {
    throw new Error(`${error}\n${views.join('\n\n')}`);
  });
}

/** The one of these nodes that says that it has a slot; undefined if none or several do. */
export async function ownerOf(
  slot: number,
  nodes: readonly ClusterProgram[],
): Promise<ClusterProgram | undefined> {
  const owners: ClusterProgram[] = [];
  for (const node of nodes) {
    const own = (await viewOf(node)).find((line) => line.startsWith(node.id)) ?? '';
    const ranges = own.split(' ').slice(3);
    const hasIt = ranges.some((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      return first <= slot && slot <= last;
    });
    if (hasIt) owners.push(node);
  }
  return owners.length === 1 ? owners[0] : undefined;
}

/** The fields of the latest move in CLUSTER GETSLOTMIGRATIONS. */
export async function latestMove(node: ClusterProgram): Promise<Record<string, string>> {
  const lines = (await node.ask('CLUSTER GETSLOTMIGRATIONS')).split('\r\n').slice(2);
  const words = lines.filter((line) => !/^[$*]/.test(line)).map((line) => line.replace(/^:/, ''));
  return Object.fromEntries(
    Array.from({ length: 12 }, (_, i) => [words[i * 2] ?? '', words[i * 2 + 1] ?? '']),
  );
}

export async function untilState(node: ClusterProgram, state: string): Promise<void> {
  let move: Record<string, string> = {};
  const isThere = async () => {
    move = await latestMove(node);
    return move.state === state;
  };
  await until(isThere, `a move is ${state}`).catch((error) => {
    throw new Error(`${error}: ${JSON.stringify(move)}\n${node.log()}`);
  });
}
