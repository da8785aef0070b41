/** A cursor over the entries of a stream between two IDs, in either direction. */

import { StreamId } from '../store/encodings/stream-id.js';
import type { StreamNode } from '../store/encodings/stream-node.js';
import type { IdIndex } from '../store/records/id-index.js';
import { RecordPlace } from '../store/records/record-list.js';

const Step = { node: 0, inside: 1, done: 2 } as const;

/** The entries that a cursor goes through. */
interface StreamEntries {
  readonly length: number;
  readonly nodes: IdIndex;
}

export class StreamCursor {
  /** The node, positioned at the entry that `next` moved to. */
  readonly node: StreamNode;
  private readonly place = new RecordPlace();
  private readonly start = new StreamId();
  private readonly end = new StreamId();
  private stream: StreamEntries | null = null;
  private backwards = false;
  private step: number = Step.done;

  /** @param node - Shows the nodes of the stream, and nothing else while the cursor is in use. */
  constructor(node: StreamNode) {
    this.node = node;
  }

  /**
   * Starts before the first entry from `start` to `end`, or after the last one when going backwards. The stream must
   * not change while the cursor is in use.
   */
  begin(stream: StreamEntries, start: StreamId, end: StreamId, backwards: boolean): this {
    this.start.copy(start);
    this.end.copy(end);
    this.stream = stream;
    this.backwards = backwards;
    this.step = Step.node;
    const { nodes } = stream;
    const from = backwards ? end : start;
    if (stream.length === 0 || start.compare(end) > 0) this.step = Step.done;
    else if (!nodes.seekBelow(from, this.place)) {
      if (backwards) this.step = Step.done;
      else nodes.toFirst(this.place);
    }
    return this;
  }

  /** Moves to the next entry that is not deleted. Returns false when there is none. */
  next(): boolean {
    const { node } = this;
    while (this.step !== Step.done) {
      if (this.step === Step.node) this.enterNode();
      else if (!(this.backwards ? node.previous() : node.next())) this.leaveNode();
      if (this.step !== Step.inside) continue;
      const { id } = node;
      if (this.backwards) {
        if (id.compare(this.end) > 0) continue;
        if (id.compare(this.start) < 0) break;
      } else {
        if (id.compare(this.start) < 0) continue;
        if (id.compare(this.end) > 0) break;
      }
      if (!node.isDeleted) return true;
    }
    this.step = Step.done;
    return false;
  }

  private enterNode(): void {
    const { node, place } = this;
    const { nodes } = this.stream as StreamEntries;
    nodes.readId(place, node.base);
    node.open(nodes.word(place, 0));
    if (this.backwards ? node.last() : node.seek(this.start)) this.step = Step.inside;
    else this.leaveNode();
  }

  private leaveNode(): void {
    const { nodes } = this.stream as StreamEntries;
    const more = this.backwards ? nodes.previous(this.place) : nodes.next(this.place);
    this.step = more ? Step.node : Step.done;
  }
}
