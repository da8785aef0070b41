/**
 * The history of changes that the data comes from, by its name: a random replication ID.
 *
 * Servers with the same ID have the same bytes at the same offset of the replication stream. A replica that becomes a
 * primary begins a new history. It keeps the old ID as its second one, so that other replicas of the old primary can go
 * on with the new one.
 */

/** Stands for no ID: what INFO shows. */
export const NO_ID = '0'.repeat(40);

/** A place in a history: so many bytes of its stream have been applied. */
export interface ReplicationPosition {
  readonly id: string;
  readonly offset: number;
}

export class ReplicationIds {
  /** 40 hexadecimal digits. */
  id: string;
  /** The ID of the history before this one. */
  secondId = NO_ID;
  /** The offset at which the second history became this one; -1 without one. */
  secondOffset = -1;

  constructor(id: string) {
    this.id = id;
  }

  /** Begins another history, which has nothing to do with earlier ones. */
  reset(id: string): void {
    this.id = id;
    this.secondId = NO_ID;
    this.secondOffset = -1;
  }

  /** Goes on under another ID, from `offset` on. The history up to there keeps its ID as the second one. */
  shift(id: string, offset: number): void {
    this.secondId = this.id;
    this.secondOffset = offset;
    this.id = id;
  }

  /** Whether the data of a server at this place is an earlier state of the data here. */
  includes({ id, offset }: ReplicationPosition): boolean {
    return id === this.id || (id === this.secondId && offset <= this.secondOffset);
  }
}
