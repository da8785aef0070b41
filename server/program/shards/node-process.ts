/** The process of one node, and the supervisor's end of the channel to it. */

import type { ChildProcess } from 'node:child_process';
import type { Clock } from '../../../datatypes/clock.js';
import { startAgain } from '../../context/own-program.js';
import type { NodeMessage, NodeRequest, NodeStatus } from '../shard-node.js';
import type { PlannedNode } from './plan.js';

/** A node that takes longer is stopped, or busy with a script or SAVE. */
const ANSWER_MS = 2000;

/** An exit code, or the name of a signal or of the error that kept the process from starting. */
export type ExitStatus = number | string;

export class NodeProcess {
  readonly plan: PlannedNode;
  /** The node's ID in the cluster. */
  readonly id: string;
  /** `starting`: the process runs, but does not have its ports and its data yet. */
  phase: 'down' | 'starting' | 'serving' = 'down';
  private readonly clock: Clock;
  private child: ChildProcess | null = null;
  private requests = 0;
  private readonly waiting = new Map<number, (status: NodeStatus | null) => void>();

  constructor(plan: PlannedNode, id: string, clock: Clock) {
    this.plan = plan;
    this.id = id;
    this.clock = clock;
  }

  get name(): string {
    return `node at port ${this.plan.port}`;
  }

  /** Where to look when the node fails. */
  get logHint(): string {
    return this.plan.logFile === '' ? 'see its log above' : `see ${this.plan.logFile}`;
  }

  /**
   * Starts the process. Resolves when it has ended.
   *
   * @param args - The arguments that all nodes have.
   */
  run(args: readonly string[]): Promise<ExitStatus> {
    const child = startAgain([...args, ...this.plan.args], {
      // Ctrl+C in a terminal reaches the supervisor, which passes it on. Nodes notice the end of the channel.
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...process.env, VALKEY_TS_SHARD: '1' },
    });
    this.child = child;
    this.phase = 'starting';
    child.on('message', ({ number, status }: NodeMessage) => {
      if (this.child !== child) return;
      this.phase = 'serving';
      this.waiting.get(number)?.(status);
    });
    return new Promise((resolve) => {
      const ended = (ending: ExitStatus) => {
        this.child = null;
        this.phase = 'down';
        for (const answer of this.waiting.values()) answer(null);
        resolve(ending);
      };
      child.once('exit', (code, signal) => ended(signal ?? code ?? 1));
      child.on('error', ({ message }) => child.pid === undefined && ended(message));
    });
  }

  signal(name: NodeJS.Signals): void {
    this.child?.kill(name);
  }

  /** Resolves to the node's status after the request; to null if it does not serve, or does not answer in time. */
  ask(request: NodeRequest = { kind: 'status' }): Promise<NodeStatus | null> {
    const { child } = this;
    if (child === null || this.phase !== 'serving') return Promise.resolve(null);
    const number = ++this.requests;
    return new Promise((resolve) => {
      const answer = (status: NodeStatus | null) => {
        timer.cancel();
        this.waiting.delete(number);
        resolve(status);
      };
      const timer = this.clock.after(ANSWER_MS, () => answer(null));
      this.waiting.set(number, answer);
      child.send({ number, request }, (error) => error !== null && answer(null));
    });
  }
}
