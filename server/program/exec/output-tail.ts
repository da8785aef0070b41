/** The end of what a command has written to its two streams. */
import { fstatSync, readSync } from 'node:fs';
import Denque from 'denque';

const MAX_BYTES = 256 * 1024;

export class OutputTail {
  /** Byte strings of whole lines, so that the other stream cannot split a line, nor a secret in it. */
  private readonly parts = new Denque<string>();
  private readonly unfinished = new Map<string, string>();
  private keptBytes = 0;
  private addedBytes = 0;
  private skippedBytes = 0;

  add(stream: string, chunk: Buffer): void {
    this.addedBytes += chunk.length;
    const end = chunk.lastIndexOf('\n') + 1;
    const earlier = this.unfinished.get(stream) ?? '';
    const rest = (end > 0 ? '' : earlier) + chunk.toString('latin1', end);
    this.unfinished.set(stream, rest.length > 2 * MAX_BYTES ? rest.slice(-MAX_BYTES) : rest);
    if (end === 0) return;
    this.parts.push(earlier + chunk.toString('latin1', 0, end));
    this.keptBytes += earlier.length + end;
    while (this.keptBytes - (this.parts.peekFront()?.length ?? 0) >= MAX_BYTES)
      this.keptBytes -= this.parts.shift()?.length ?? 0;
  }

  /**
   * Adds the end of what a file has from the offset `start` on. Its order with another stream is unknown, so it gets an equal
   * share of the space among `streamCount` streams.
   */
  addFile(stream: string, descriptor: number, start: number, streamCount: number): void {
    const { size } = fstatSync(descriptor);
    const from = Math.max(start, size - MAX_BYTES / streamCount);
    const bytes = Buffer.alloc(Math.max(0, size - from));
    const read = bytes.toString('latin1', 0, readSync(descriptor, bytes, 0, bytes.length, from));
    const kept = from > start ? afterCut(read) : read;
    this.skippedBytes += from - start + read.length - kept.length;
    this.add(stream, Buffer.from(kept, 'latin1'));
  }

  get contents(): { text: string; cutBytes: number } {
    const all = [...this.parts.toArray(), ...this.unfinished.values()].join('').slice(-MAX_BYTES);
    const kept = all.length < this.addedBytes ? afterCut(all) : all;
    return {
      text: Buffer.from(kept, 'latin1').toString(),
      cutBytes: this.skippedBytes + this.addedBytes - kept.length,
    };
  }
}

/** A truncated text begins with a whole line, or well after the cut, which may have split a secret. */
function afterCut(text: string): string {
  return text.replace(/^[^\n]{0,16384}\n?/, '');
}
