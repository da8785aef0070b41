/**
 * The pending entries of a group while it is loaded, until the lists of its consumers say whose they are. There may be
 * millions, so they are records in a buffer, outside V8's heap.
 */
import { compareBytes } from '../../protocol/bytes/bytes.js';
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';

const ID_BYTES = 16;
/** The ID in big-endian order, so that its bytes sort as it does; the time and number of deliveries; whether it is taken. */
const TIME_AT = ID_BYTES;
const COUNT_AT = TIME_AT + 8;
const TAKEN_AT = COUNT_AT + 8;
const RECORD_BYTES = TAKEN_AT + 1;

export interface StoredDelivery {
  readonly deliveredAtMs: bigint;
  readonly deliveries: bigint;
}

export class Deliveries {
  /** How many are not taken yet. */
  size = 0;
  private readonly records = new GrowingBytes(RECORD_BYTES);
  /** The offsets of the records, by ID. */
  private order = new Float64Array(0);

  /** @param at - Where `bytes` has the ID, followed by the time. */
  add(bytes: Uint8Array, at: number, deliveries: bigint): void {
    const { records } = this;
    records.copy(bytes, at, at + COUNT_AT);
    records.reserve(8);
    records.used = records.bytes.writeBigInt64LE(deliveries, records.used);
    records.byte(0);
    this.size++;
  }

  /** Called after the last `add`. Returns false if an ID occurs twice. */
  sort(): boolean {
    const { bytes } = this.records;
    const compare = (one: number, other: number) => this.compare(one, bytes, other);
    const order = new Float64Array(this.size).map((_, i) => i * RECORD_BYTES);
    const ascends = () => order.every((at, i) => i === 0 || compare(order[i - 1] ?? 0, at) < 0);
    this.order = order;
    // Every server writes them in order.
    if (ascends()) return true;
    order.sort(compare);
    return ascends();
  }

  /** Returns the entry with the ID at `bytes[at]`; null if there is none, or it was taken before. */
  take(bytes: Uint8Array, at: number): StoredDelivery | null {
    const records = this.records.bytes;
    for (let [low, high] = [0, this.order.length]; low < high; ) {
      const middle = (low + high) >>> 1;
      const record = this.order[middle] ?? 0;
      const sign = this.compare(record, bytes, at);
      if (sign < 0) low = middle + 1;
      else if (sign > 0) high = middle;
      else if (records[record + TAKEN_AT] === 1) break;
      else {
        records[record + TAKEN_AT] = 1;
        this.size--;
        const deliveredAtMs = records.readBigInt64LE(record + TIME_AT);
        return { deliveredAtMs, deliveries: records.readBigInt64LE(record + COUNT_AT) };
      }
    }
    return null;
  }

  private compare(record: number, bytes: Uint8Array, at: number): number {
    return compareBytes(this.records.bytes, record, record + ID_BYTES, bytes, at, at + ID_BYTES);
  }
}
