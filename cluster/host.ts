/** What a node of a cluster asks of its host: connections, its file, replication and its keys. */
import type { ClusterNode, Link } from './node.js';
import type { Packet } from './packet.js';

/**
 * What must have happened to a change before others may hear of it: nothing; it is in `nodes.conf`, and so survives a
 * crash of the server; or that file is also on disk, and survives a crash of the machine, which takes much longer.
 */
export type Safety = 'none' | 'written' | 'synced';

export interface ClusterHost {
  /** Begins to connect to the bus port of `link.node`. `connected` or `closed` tells how it ended. */
  open(link: Link): void;
  /** Closes a connection. The node must hear nothing more of it, not even that it is closed. */
  close(link: Link): void;
  send(link: Link, packet: Packet): void;
  /** The IP address of the other end of a connection, and the own one as that end sees it; empty while unknown. */
  peerIp(link: Link): string;
  ownIp(link: Link): string;

  /**
   * Writes `nodes.conf`, as all is when the current event has been handled.
   *
   * @param safety - What packets sent from now on must wait for: a vote that is forgotten could be given twice.
   */
  save(safety: Safety): void;

  /** Replicates from this primary, or from its new address. @param needsFullSync - Its history is another one. */
  follow(primary: ClusterNode, needsFullSync: boolean): void;
  /** Stops to replicate: this server is a primary now. */
  promote(): void;
  /** How much of the primary's stream this server has, in bytes; 0 until the first sync with a new primary is done. */
  replicationOffset(): number;
  /** False while a script or MIGRATE is unfinished: it may still add to the replication stream, pause or not. */
  isStreamSettled(): boolean;
  /** For how long the primary has sent nothing; `Infinity` if it never has, 0 if this server is a primary. */
  primarySilentMs(): number;

  /** Holds back the writes of clients for a manual failover. */
  pauseWrites(forMs: number): void;
  resumeWrites(): void;
  /** The slots that have keys in any database, in their order. */
  slotsWithKeys(): readonly number[];
  /** Deletes the keys of slots that belong to others now, and tells replicas and the append-only file. */
  deleteKeys(slots: readonly number[]): void;
  /** Hands a message to the subscribers of this server. */
  deliver(packet: Extract<Packet, { readonly type: 'publish' | 'shardPublish' }>): void;

  log(level: 'debug' | 'verbose' | 'notice' | 'warning', message: string): void;
  /** A random integer from 0 to `limit` - 1. */
  randomInt(limit: number): number;
  /** 40 random hexadecimal digits. */
  randomId(): string;
}
