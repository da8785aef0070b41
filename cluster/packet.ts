/**
 * What the nodes of a cluster send each other over the bus: every packet as it is understood here. `packet-reader.ts`
 * and `packet-writer.ts` know how it looks on the wire.
 */

/** The second and third byte of the type are 0 in all of them. */
export const PacketType = {
  ping: 0,
  pong: 1,
  meet: 2,
  /** A quorum of primaries has found a node failing. */
  fail: 3,
  publish: 4,
  authRequest: 5,
  authAck: 6,
  /** Corrects a node that claims slots whose owner has a higher config epoch. */
  update: 7,
  /** A replica asks its primary to pause writes: a manual failover begins. */
  mfStart: 8,
  module: 9,
  shardPublish: 10,
  /** A vote is denied. */
  authNack: 11,
} as const;

/** Valkey's `CLUSTER_NODE_*`. In gossip they are the sender's view of another node. */
export const NodeFlag = {
  primary: 1,
  replica: 2,
  /** Possibly failing: no reply for `cluster-node-timeout`. It becomes `fail` by a quorum. */
  pfail: 4,
  fail: 8,
  myself: 16,
  handshake: 32,
  noAddr: 64,
  meet: 128,
  /** Replica migration may give this primary a replica when it has none. */
  migrateTo: 256,
  /** `cluster-replica-no-failover`. */
  noFailover: 512,
  extensionsSupported: 1024,
  lightPublishSupported: 2048,
  lightModuleSupported: 4096,
  /** A replica that has marked its primary as FAIL. */
  myPrimaryFail: 8192,
  authNackSupported: 16_384,
} as const;

/** Why a vote is denied, by its number on the wire. */
export const DENIALS = [
  'unknown',
  'not-safe',
  'req-epoch-old',
  'already-voted',
  'req-is-primary',
  'no-primary',
  'primary-up',
  'stale-config',
] as const;
export type VoteDenial = (typeof DENIALS)[number];

export const PFAIL_OR_FAIL = NodeFlag.pfail | NodeFlag.fail;

/** The ports of a node. 0: not served. */
export interface NodePorts {
  readonly tcp: number;
  readonly tls: number;
  readonly bus: number;
}

/** The facts that a node sends beyond the header. A missing one is '' or 0. */
export interface Extensions {
  readonly hostname: string;
  readonly nodename: string;
  readonly shardId: string;
  readonly availabilityZone: string;
  /** Addresses and ports for clients, if they differ from the node's own. */
  readonly clientIpv4: string;
  readonly clientIpv6: string;
  readonly clientPort: number;
  readonly clientTlsPort: number;
  /** `cluster-replica-priority`: of replicas with the same offset, that with the smaller number ranks first. */
  readonly replicaPriority: number;
  /** The blacklist of CLUSTER FORGET, with the seconds that remain. */
  readonly forgotten: readonly { readonly id: string; readonly seconds: number }[];
}

/** What the sender knows of another node. */
export interface GossipEntry {
  readonly id: string;
  readonly ip: string;
  readonly ports: NodePorts;
  /** Bits of `NodeFlag`. */
  readonly flags: number;
  /** The node's last PING and PONG, in seconds since 1970; 0: never. */
  readonly pingSentAt: number;
  readonly pongReceivedAt: number;
}

/** The header of a packet. Light packets have none. */
export interface Sender {
  readonly id: string;
  /** The ID of its primary; empty for a primary. */
  readonly primaryId: string;
  /** The address under which it wants to be known; empty for that of the connection. */
  readonly ip: string;
  readonly ports: NodePorts;
  /** Bits of `NodeFlag`. */
  readonly flags: number;
  readonly currentEpoch: number;
  /** A replica sends its primary's. */
  readonly configEpoch: number;
  readonly replicationOffset: number;
  /** Slot s is bit `s & 7` of byte `s >> 3`. A replica sends its primary's. 2048 bytes. */
  readonly slots: Uint8Array;
  readonly isClusterDown: boolean;
  /** A primary that has paused writes for a manual failover. */
  readonly isPaused: boolean;
  /** Asks for a vote even if the primary is not marked as FAIL. */
  readonly forceAck: boolean;
}

export type Packet =
  | {
      readonly type: 'ping' | 'pong' | 'meet';
      readonly sender: Sender;
      readonly gossip: readonly GossipEntry[];
      readonly extensions: Extensions;
    }
  | { readonly type: 'fail'; readonly sender: Sender; readonly failedId: string }
  | {
      readonly type: 'update';
      readonly sender: Sender;
      readonly ownerId: string;
      readonly ownerEpoch: number;
      readonly ownerSlots: Uint8Array;
    }
  | { readonly type: 'authRequest' | 'authAck' | 'mfStart'; readonly sender: Sender }
  | {
      readonly type: 'authNack';
      readonly sender: Sender;
      /** That of the request. */
      readonly epoch: number;
      readonly reason: VoteDenial;
    }
  | {
      readonly type: 'publish' | 'shardPublish';
      /** Null for a light packet: the link tells who sends it. */
      readonly sender: Sender | null;
      readonly channel: Uint8Array;
      readonly message: Uint8Array;
    }
  | ModulePacket;

/** A message between the modules of two nodes. A node that has no such module ignores it. */
export interface ModulePacket {
  readonly type: 'module';
  /** Null for a light packet. */
  readonly sender: Sender | null;
  /** Eight bytes. */
  readonly moduleId: string;
  /** One byte, of the module's choice. */
  readonly kind: number;
  readonly payload: Uint8Array;
}
