/** Removes the elements of a reply that were added after the pinned version: see `Change.reply`. */
import type { Call } from '../../datatypes/command/call.js';
import type { Command } from '../../datatypes/command/command.js';
import { ReplyWriter } from '../../protocol/reply.js';

type Path = readonly string[];

const USUAL_REPLY_BYTES = 1024;
/** The number of elements for each unit of an aggregate's length, by its RESP type. */
const WIDTHS: Readonly<Record<string, number>> = { '*': 1, '~': 1, '%': 2 };

/** Runs a command that does not block, and removes the elements at `paths` from its reply. */
export function runWithOlderReply(call: Call, command: Command, paths: readonly Path[]): void {
  const { reply } = call;
  const newest = new ReplyWriter(call.keyspace.arena, USUAL_REPLY_BYTES);
  newest.resp = reply.resp;
  call.reply = newest;
  try {
    command.run(call);
    // HELLO changes the protocol.
    reply.resp = newest.resp;
    if (newest.lastError !== null) reply.error(newest.lastError);
    else newest.consume((bytes, start) => new ReplyFilter(bytes, start, reply).copy(paths));
  } finally {
    call.reply = reply;
    newest.discard();
  }
}

class ReplyFilter {
  private readonly bytes: Buffer;
  private readonly output: ReplyWriter;
  private at: number;

  constructor(bytes: Buffer, start: number, output: ReplyWriter) {
    this.bytes = bytes;
    this.at = start;
    this.output = output;
  }

  /** Copies the next value, except for the elements at `paths`. */
  copy(paths: readonly Path[]): void {
    const { output } = this;
    const start = this.at;
    const [type, length] = this.readHeader();
    if (paths.length === 0 || !(type in WIDTHS) || length <= 0) {
      this.at = start;
      return output.raw(this.readValue());
    }
    // In RESP2, only the paths show that an array is a map.
    const isMap = type === '%' || paths.some(([segment = '']) => /^[a-z]/.test(segment));
    const count = isMap && type !== '%' ? length / 2 : length;
    const header = output.defer();
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const key = isMap ? this.readValue() : null;
      const name = key?.toString('latin1').split('\r\n').at(-2) ?? String(i);
      const inner = paths.flatMap(([first, ...rest]) =>
        first === name || first === '*' ? [rest] : [],
      );
      if (inner.some((path) => path.length === 0)) {
        this.readValue();
        continue;
      }
      if (key !== null) output.raw(key);
      this.copy(inner);
      kept++;
    }
    if (type === '%') output.resolveMap(header, kept);
    else if (type === '~') output.resolveSet(header, kept);
    else output.resolveArray(header, isMap ? 2 * kept : kept);
  }

  private readHeader(): [type: string, length: number] {
    const line = this.bytes.toString('latin1', this.at, this.bytes.indexOf('\r', this.at));
    this.at += line.length + 2;
    return [line.charAt(0), Number(line.slice(1))];
  }

  /** The bytes of the next value, including its elements. */
  private readValue(): Buffer {
    const start = this.at;
    for (let left = 1; left > 0; left--) {
      const [type, length] = this.readHeader();
      if (!(length >= 0)) continue;
      if (type === '$' || type === '=') this.at += length + 2;
      else if (type in WIDTHS) left += length * (WIDTHS[type] as number);
    }
    return this.bytes.subarray(start, this.at);
  }
}
