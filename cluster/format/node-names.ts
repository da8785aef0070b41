/**
 * The ids and addresses in entries of gossip, as texts.
 *
 * In a cluster of 1,000 nodes, gossip names the same ones 25,000 times a second. To check each, make a string of it, and
 * hash that string for a lookup would be most of what an idle node does. So a name that has come before gives the same
 * strings again. Each id has one place in a table of fixed size, where it replaces whatever was there.
 */
import { ByteViews, copyWords, equalWords } from '../../protocol/bytes/byte-views.js';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { GossipField, ID_BYTES, IP_BYTES } from './packet-layout.js';
import { isNodeId, readIp } from './texts.js';

const PLACE_BITS = 13;
const NAME_BYTES = ID_BYTES + IP_BYTES;
/** 2^32 divided by the golden ratio. Source: Knuth, "The Art of Computer Programming", 6.4. */
const MIXER = 0x9e3779b1;

export interface NodeName {
  readonly id: string;
  readonly ip: string;
}

export class NodeNames {
  private readonly names = new Map<number, NodeName>();
  /** The bytes of each place's id and address. The system gives memory only for places that are used. */
  private readonly seen = new DataView(new ArrayBuffer(NAME_BYTES << PLACE_BITS));
  private readonly views = new ByteViews();

  /** Reads the name in the entry at `at`. Null when its id or its address is invalid. */
  read(bytes: Buffer, at: number): NodeName | null {
    const { seen } = this;
    const view = this.views.of(bytes);
    const place = placeOf(view, at);
    const known = this.names.get(place);
    const [ipAt, seenAt] = [at + GossipField.ip, place * NAME_BYTES];
    if (
      known !== undefined &&
      equalWords(view, at, seen, seenAt, ID_BYTES) &&
      equalWords(view, ipAt, seen, seenAt + ID_BYTES, IP_BYTES)
    ) {
      return known;
    }
    const ip = readIp(bytes, ipAt);
    if (ip === null || !isNodeId(bytes, at)) return null;
    const name = { id: toLatin1(bytes, at, at + ID_BYTES), ip };
    this.names.set(place, name);
    copyWords(view, at, seen, seenAt, ID_BYTES);
    copyWords(view, ipAt, seen, seenAt + ID_BYTES, IP_BYTES);
    return name;
  }
}

function placeOf(view: DataView, idAt: number): number {
  let hash = 0;
  for (let i = 0; i < ID_BYTES; i += 4) hash = Math.imul(hash ^ view.getInt32(idAt + i), MIXER);
  return hash >>> (32 - PLACE_BITS);
}
