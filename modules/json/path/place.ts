/** A value together with where it is in its document. */
import type { Children } from '../tree/children.js';
import type { Node } from '../tree/nodes.js';

/** A place on V8's heap with its identity, and a command's result for it. */
export const PLACE_BYTES = 200;

/** Places are told apart by their indexes, not by their addresses: while a command runs, two can share a block. */
export class Place implements Node {
  readonly bytes: Uint8Array;
  readonly at: number;
  /** Null for the root. */
  readonly parent: Place | null;
  /** The node's position among the children of its parent. */
  readonly index: number;
  readonly depth: number;
  private knownIdentity: Place | null = null;
  private identities: Map<number, Place> | null = null;

  constructor(node: Node, parent: Place | null = null, index = 0) {
    this.bytes = node.bytes;
    this.at = node.at;
    this.parent = parent;
    this.index = index;
    this.depth = parent === null ? 0 : parent.depth + 1;
  }

  /** The place of the child that a cursor over this value is at. */
  child(cursor: Children): Place {
    return new Place(cursor, this, cursor.index);
  }

  /** One object for all that stand for the same place below the same root. */
  get identity(): Place {
    if (this.parent === null) return this;
    if (this.knownIdentity === null) {
      const parent = this.parent.identity;
      parent.identities ??= new Map();
      this.knownIdentity = parent.identities.get(this.index) ?? this;
      parent.identities.set(this.index, this.knownIdentity);
    }
    return this.knownIdentity;
  }
}
