/**
 * The format of a saved HNSW graph: pieces of about 32 KiB, each of which can be read without the others.
 *
 * A piece is the version, a header, nodes, and the CRC-64 of all that. Numbers and strings are encoded as in RDB.
 *
 * | part   | contents                                                                                            |
 * | ------ | --------------------------------------------------------------------------------------------------- |
 * | header | the database, the index, the field's alias, metric, DIM, M and EF_CONSTRUCTION, the entry's number  |
 * | node   | its number, the 8 bytes of `fingerprintOf` its vector, its level, and a list for each layer from 0 |
 * | list   | its length, and the numbers of the neighbors                                                        |
 *
 * The copies of a node are not saved.
 */
import type { Crc64 } from '../../../persistence/rdb/crc64.js';
import { RdbReader } from '../../../persistence/rdb/reader.js';
import { RdbWriter } from '../../../persistence/rdb/writer.js';
import { latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import { Cost, WorkBudget } from '../store/work-budget.js';
import type { Graph } from '../vector/hnsw.js';
import {
  FINGERPRINT_BYTES,
  fingerprintOf,
  type GraphShape,
  type SavedGraph,
} from '../vector/saved-graph.js';

const VERSION = 2;
const PIECE_BYTES = 32 * 1024;
const CHECKSUM_BYTES = 8;
/** No random number of 53 bits draws a higher one. */
const MAX_LEVEL = 53;
/** The tables for so many nodes would exceed the size of an array. */
const MAX_NODE = 2 ** 28;

/** Says whose graph it is. */
export interface GraphHeader extends GraphShape {
  readonly database: number;
  readonly index: string;
  readonly alias: string;
}

/**
 * Yields the pieces, and null after other steps. The graph may change between two steps. A node that is inserted
 * meanwhile is left out, because the links that lead to it may belong in pieces that are already written.
 */
export function* writeGraph(
  graph: Graph,
  header: GraphHeader,
  crc: Crc64,
): Generator<Uint8Array | null, void> {
  const { insertions, links, nodes, rows } = graph;
  if (nodes.linked === 0) return;
  const [out, budget] = [new RdbWriter(null), new WorkBudget()];
  const list = new Int32Array(links.limit(0));
  out.length(VERSION);
  out.length(header.database);
  for (const text of [header.index, header.alias, header.metric]) out.string(latin1(text));
  for (const number of [header.dimensions, header.m, header.efConstruction, graph.entry])
    out.length(number);
  const headerBytes = out.size;
  for (let node = 0, end = nodes.capacity; node < end; node++) {
    const level = links.levelOf(node);
    if (level >= 0 && !graph.isNewerThan(node, insertions)) {
      out.length(node);
      out.text(fingerprintOf(rows.vector(nodes.rows[node] as number)));
      out.length(level);
      for (let layer = 0; layer <= level; layer++) {
        const count = links.read(node, layer, list);
        out.length(count);
        for (let i = 0; i < count; i++) out.length(list[i] as number);
      }
      budget.spend(Cost.comparison * list.length + rows.rowBytes * Cost.byte);
    }
    // A long name must not make up most of the file.
    if (out.size >= PIECE_BYTES + 2 * headerBytes) {
      yield withChecksum(out, crc);
      out.rewind(headerBytes);
    } else if (budget.shouldYield(1)) yield null;
  }
  if (out.size > headerBytes) yield withChecksum(out, crc);
}

/** Valid until `out` is written again. */
function withChecksum(out: RdbWriter, crc: Crc64): Uint8Array {
  crc.reset().update(out.finish());
  const at = out.take(CHECKSUM_BYTES);
  crc.writeTo(out.bytes, at);
  return out.finish();
}

/** Reads one piece. Each member throws a `RangeError` if it is invalid. */
export class PieceReader {
  readonly header: GraphHeader;
  /** The saved number of the graph's entry. */
  readonly entry: number;
  private readonly reader = new RdbReader();

  constructor(piece: Uint8Array, crc: Crc64) {
    const end = piece.length - CHECKSUM_BYTES;
    this.reader.point(piece, 0, Math.max(0, end));
    const version = this.number();
    if (version !== VERSION) throw new RangeError(`its version ${version} is unknown`);
    if (!crc.reset().update(piece, 0, end).equals(piece, end))
      throw new RangeError('its checksum is wrong');
    this.header = {
      database: this.number(),
      index: this.text(),
      alias: this.text(),
      metric: this.text(),
      dimensions: this.number(),
      m: this.number(),
      efConstruction: this.number(),
    };
    this.entry = this.number(MAX_NODE);
  }

  /** Links are checked against their targets later, by `Restoration`. @throws {OutOfMemoryError} Too. */
  readNodes(into: SavedGraph): void {
    const { reader } = this;
    const { blocks } = into;
    if (!into.fits(this.header)) throw new RangeError('it does not fit the earlier ones');
    const list = new Int32Array(blocks.limit(0));
    while (reader.at < reader.end) {
      const number = this.number(MAX_NODE);
      const at = reader.take(FINGERPRINT_BYTES);
      const level = this.number(MAX_LEVEL);
      if (into.has(number)) throw new RangeError('it repeats a node');
      const block = into.add(number, toLatin1(reader.bytes, at, at + FINGERPRINT_BYTES), level);
      for (let layer = 0; layer <= level; layer++) {
        const count = this.number(blocks.limit(layer));
        for (let i = 0; i < count; i++) list[i] = this.number(MAX_NODE);
        blocks.fill(block, layer, list, count);
      }
    }
  }

  private number(max = Number.MAX_SAFE_INTEGER): number {
    const value = this.reader.length();
    if (this.reader.failed || value > max) throw new RangeError('it has an invalid number');
    return value;
  }

  private text(): string {
    const bytes = this.reader.string();
    if (bytes === null) throw new RangeError('it has an invalid name');
    return toLatin1(bytes, 0, bytes.length);
  }
}
