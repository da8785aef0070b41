/**
 * The replication IDs of a server: `master_replid` and `master_replid2` in INFO.
 *
 * An ID names a history of writes: servers with the same ID have the same bytes at the same offset of the replication
 * stream. A promoted replica takes a new ID, and keeps the old one as its second, so that the other replicas of the old
 * primary get a partial resync from it.
 */

/** What INFO shows for an unset ID. */
const NO_ID = '0'.repeat(40);

/** A replication ID, and how many bytes of its stream have been applied. */
export interface ReplicationPosition {
  readonly id: string;
  readonly offset: number;
}

export class ReplicationIds {
  /** 40 hexadecimal digits. */
  id: string;
  /** The ID before the last `shift`. */
  secondId = NO_ID;
  /** The offset up to which `secondId` is valid; -1 without one. */
  secondOffset = -1;

  constructor(id: string) {
    this.id = id;
  }

  /** The IDs that are set. */
  get all(): readonly string[] {
    return this.secondId === NO_ID ? [this.id] : [this.id, this.secondId];
  }

  /** Starts an unrelated history. Valkey: changeReplicationId and clearReplicationId2. */
  reset(id: string): void {
    this.id = id;
    this.secondId = NO_ID;
    this.secondOffset = -1;
  }

  /** Continues under a new ID; the old one stays valid up to `offset`. Valkey: shiftReplicationId. */
  shift(id: string, offset: number): void {
    this.secondId = this.id;
    this.secondOffset = offset;
    this.id = id;
  }

  /** Whether the dataset at this position is an earlier state of this server's dataset. */
  includes({ id, offset }: ReplicationPosition): boolean {
    return id === this.id || (id === this.secondId && offset <= this.secondOffset);
  }
}
