/**
 * What the nodes of a cluster send each other over the bus: every packet as it is understood here. `packet-reader.ts`
 * and `packet-writer.ts` know how it looks on the wire.
 */

/** The second and third byte of the type are 0 in all of them. */
export const PacketType = {
  ping: 0,
  pong: 1,
  meet: 2,
  /** Most primaries agree that a node has failed. */
  fail: 3,
  publish: 4,
  voteRequest: 5,
  vote: 6,
  /** Tells a node that claims slots of a newer owner who has them. */
  update: 7,
  /** A replica asks its primary to pause writes: a manual failover begins. */
  manualFailover: 8,
  module: 9,
  shardPublish: 10,
} as const;

/** What a node is, as bits. Those that others say of a node, in gossip, are their opinion. */
export const NodeFlag = {
  primary: 1,
  replica: 2,
  /** One node has had no answer from it for too long. */
  suspected: 4,
  failed: 8,
  myself: 16,
  handshake: 32,
  withoutAddress: 64,
  meet: 128,
  /** Replicas may move to this primary when it has none. */
  wantsReplicas: 256,
  /** A replica that never asks for votes. */
  neverFailsOver: 512,
  readsExtensions: 1024,
  readsLightPublish: 2048,
  readsLightModule: 4096,
  /** A replica that also sees its primary as failed. */
  seesPrimaryFailed: 8192,
} as const;

/** The flags of a node that does not answer, in the eyes of one node or of most. */
export const OUT_OF_REACH = NodeFlag.suspected | NodeFlag.failed;

/** The ports of a node. 0: not served. */
export interface NodePorts {
  readonly tcp: number;
  readonly tls: number;
  readonly bus: number;
}

/** What a node says of itself beyond the header. A missing one is empty: '' or 0. */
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
  /** Nodes that were told to be forgotten, and for how many seconds more. */
  readonly forgotten: readonly { readonly id: string; readonly seconds: number }[];
}

/** What the sender knows of another node. */
export interface Gossip {
  readonly id: string;
  readonly ip: string;
  readonly ports: NodePorts;
  /** Bits of `NodeFlag`. */
  readonly flags: number;
  /** When it was last asked and last answered. Seconds since 1970; 0: never. */
  readonly pingSentAt: number;
  readonly pongReceivedAt: number;
}

/** What all packets but light ones say of their sender. */
export interface Sender {
  readonly id: string;
  /** The id of its primary; empty for a primary. */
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
  readonly seesClusterDown: boolean;
  /** A primary that holds back writes for a manual failover. */
  readonly pausesWrites: boolean;
  /** Asks for a vote although the primary lives. */
  readonly forcesVote: boolean;
}

export type Packet =
  | {
      readonly type: 'ping' | 'pong' | 'meet';
      readonly sender: Sender;
      readonly gossip: readonly Gossip[];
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
  | { readonly type: 'voteRequest' | 'vote' | 'manualFailover'; readonly sender: Sender }
  | {
      readonly type: 'publish' | 'shardPublish';
      /** Null for a light packet: the link tells who sends it. */
      readonly sender: Sender | null;
      readonly channel: Uint8Array;
      readonly message: Uint8Array;
    };
