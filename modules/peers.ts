/**
 * What a module needs to work across a cluster. The search module uses it; it is no part of the public interface.
 */
import type { ClusterNode } from '../cluster/node.js';
import type { ClusterState } from '../cluster/state.js';
import type { Refusal } from '../protocol/refusals/refusal.js';
import type { Caller, Steps } from './work.js';

/** @internal */
export interface PeerRequest {
  readonly body: string;
  /** The other node checks that it has this user, with one of the same passwords, and gives its module their rights. */
  readonly caller?: Caller;
  readonly timeoutMs: number;
}

/** The parts of an answer, the other module's error, or why there is neither. @internal */
export type PeerOutcome =
  | { readonly parts: readonly string[] }
  | { readonly refusal: Refusal }
  | { readonly absence: string };

/** The cluster, as a module sees it. @internal */
export interface ModuleCluster {
  /** Only to be read. */
  readonly state: ClusterState;
  /** Whether the node is in its cluster, and has loaded its data. */
  readonly isServing: boolean;
  /** Whether it also is a primary whose writes are not paused. */
  readonly mayWrite: boolean;
  /** Stands for the connection to a node that has the module: another one after it restarts. Null while there is none. */
  sessionWith(node: ClusterNode): object | null;
  /** Calls `done` once, and perhaps before it returns. */
  ask(node: ClusterNode, request: PeerRequest, done: (outcome: PeerOutcome) => void): void;
  /** Runs `work` after `ms`, also on a clock that stands still. Returns the function that cancels it. */
  after(ms: number, work: () => void): () => void;
  /** Runs `work` in the next iteration of the event loop, outside any command. */
  soon(work: () => void): void;
  /** Reads the module's file beside `nodes.conf`; empty if there is none. Only once the node is in its cluster. */
  load(): string;
  /** Saves in the background. `done` is also called after a failure, which is logged. */
  save(text: () => string, done: () => void): void;
}

/**
 * The rights that the caller of a request has at this node.
 *
 * @param command - In lower case.
 * @throws {Refusal} When the request has no caller, or none that could log in here.
 * @internal
 */
export type CallerFor = (command: string, database: number) => Caller;

/** A module, as its cluster sees it. @internal */
export interface ModulePeer {
  /** Returns the parts of an answer, each of which should be short. May throw a refusal. */
  answer(body: string, callerFor: CallerFor): Steps<readonly string[]>;
  /** Nodes, slots, roles or sessions may have changed. Also called ten times a second. */
  changed(): void;
  /** Equal on nodes that agree; null while this one has yet to carry something out. A test waits for that. */
  digest(): string | null;
  /** A test resets all nodes. */
  reset(): void;
}
