/** What a node of a cluster asks of its host: connections, its file, replication and its keys. */
import type { ClusterNode, Link } from './node.js';
import type { Packet } from './packet.js';

/**
 * How durable a change must be before packets may reveal it: `written` to `nodes.conf` survives a crash of the process;
 * `synced` also survives a crash of the machine, and takes much longer.
 */
export type Durability = 'none' | 'written' | 'synced';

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
   * Saves `nodes.conf` after the current event.
   *
   * @param durability - What later packets wait for: a vote that a crash loses could be given twice.
   */
  save(durability: Durability): void;

  /**
   * Replicates from a primary, or from its new address.
   *
   * @param needsFullSync - Whether it is in another shard, so that the local data is of no use.
   */
  replicateFrom(primary: ClusterNode, needsFullSync: boolean): void;
  /** Stops to replicate: this server is a primary now. */
  promote(): void;
  /** The replication offset; 0 until the first sync with a new shard is done. */
  replicationOffset(): number;
  /** False while a script, MIGRATE or SETSLOT is unfinished: it may still change the data or the slots, pause or not. */
  isStreamSettled(): boolean;
  /** Whether the data of a full sync is being loaded. */
  isLoading(): boolean;
  /** Whether this replica has lost its dataset or a write, so that it must not win an automatic failover. */
  lacksData(): boolean;
  /** For how long the primary has sent nothing; `Infinity` if it never has, 0 if this server is a primary. */
  primarySilentMs(): number;

  /** Pauses the writes of clients for a manual failover. */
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
