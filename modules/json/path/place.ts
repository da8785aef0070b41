/** A value together with where it is in its document. */
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import type { Children } from '../tree/children.js';
import { isObject, type Node, textOf } from '../tree/nodes.js';

/** Places are told apart by their indexes, not by their addresses: two places of a document can share a block. */
export class Place implements Node {
  readonly bytes: Uint8Array;
  readonly at: number;
  /** Null for the root. */
  readonly parent: Place | null;
  /** Its position among the children of its parent. */
  readonly index: number;
  readonly depth: number;
  private readonly nameAt: number;
  private knownIdentity: Place | null = null;
  private identities: Map<number, Place> | null = null;

  constructor(node: Node, parent: Place | null = null, index = 0, nameAt = 0) {
    this.bytes = node.bytes;
    this.at = node.at;
    this.parent = parent;
    this.index = index;
    this.depth = parent === null ? 0 : parent.depth + 1;
    this.nameAt = nameAt;
  }

  /** The place of the child that a cursor over this value is at. */
  child(cursor: Children): Place {
    return new Place(cursor, this, cursor.index, cursor.nameAt);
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

  /** A JSONPath that selects this place alone, with one character per byte. */
  get path(): string {
    const { bytes, parent } = this;
    if (parent === null) return '$';
    if (!isObject(parent)) return `${parent.path}[${this.index}]`;
    const name = textOf({ bytes, at: this.nameAt });
    // A path cannot have a backslash before the closing quote of a name.
    const quoted = toLatin1(name, 0, name.length).replace(/\\./g, (pair) =>
      pair === '\\\\' ? '\\u005c' : pair,
    );
    return `${parent.path}[${quoted}]`;
  }
}

/** The first of each place that occurs more than once. */
export function distinct(places: Place[]): Place[] {
  return places.length < 2 ? places : [...new Set(places.map(({ identity }) => identity))];
}
