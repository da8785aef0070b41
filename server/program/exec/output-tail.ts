/** What a report needs of one stream of a command: its end, and the values that any of its lines has asked a CI to mask. */
import Denque from 'denque';

const MAX_BYTES = 256 * 1024;
/** The commands of GitHub Actions, in both of its syntaxes, and those of Azure Pipelines. */
const MASK =
  /(?:::add-mask::|##\[add-mask\]|##vso\[task\.(?:setsecret|setvariable [^\]\n]{0,500}issecret=true)[^\]\n]{0,500}\])([^\r\n]+)/gi;

/** Its texts are byte strings. */
export interface StreamRecord {
  /** Whole lines, so that the other stream cannot split a line, nor a secret in it. */
  readonly parts: readonly (readonly [atMs: number, lines: string])[];
  readonly totalBytes: number;
  /** Null if there were too many to keep. */
  readonly masked: readonly string[] | null;
}

export class OutputTail {
  totalBytes = 0;
  private readonly parts = new Denque<[atMs: number, lines: string]>();
  private keptBytes = 0;
  private unfinished = '';
  private latestMs = 0;
  private readonly masked = new Set<string>();
  private maskedBytes = 0;

  add(chunk: Buffer, atMs: number): void {
    this.totalBytes += chunk.length;
    this.latestMs = atMs;
    const end = chunk.lastIndexOf('\n') + 1;
    const earlier = this.unfinished;
    const rest = (end > 0 ? '' : earlier) + chunk.toString('latin1', end);
    this.unfinished = rest.length > 2 * MAX_BYTES ? rest.slice(-MAX_BYTES) : rest;
    if (end === 0) return;
    const lines = earlier + chunk.toString('latin1', 0, end);
    this.findMasks(lines);
    this.parts.push([atMs, lines]);
    this.keptBytes += lines.length;
    while (this.keptBytes - (this.parts.peekFront()?.[1].length ?? 0) >= MAX_BYTES)
      this.keptBytes -= this.parts.shift()?.[1].length ?? 0;
  }

  get record(): StreamRecord {
    this.findMasks(this.unfinished);
    return {
      parts: [...this.parts.toArray(), [this.latestMs, this.unfinished]],
      totalBytes: this.totalBytes,
      masked: this.maskedBytes > MAX_BYTES ? null : [...this.masked],
    };
  }

  private findMasks(lines: string): void {
    for (const [, value = ''] of lines.matchAll(MASK)) {
      if (this.masked.has(value) || this.maskedBytes > MAX_BYTES) continue;
      this.maskedBytes += value.length;
      // A copy, because V8 would keep all of `lines` for a slice of it.
      this.masked.add(Buffer.from(value, 'latin1').toString('latin1'));
    }
  }
}

/** The ends of the streams in the order of their arrival. A long stream leaves the other at least half of the room. */
export function joinRecords(records: readonly StreamRecord[]): { text: string; cutBytes: number } {
  const total = records.reduce((sum, { totalBytes }) => sum + totalBytes, 0);
  const parts = records.flatMap(({ parts, totalBytes }) => {
    const room = MAX_BYTES - Math.min(MAX_BYTES / 2, total - totalBytes);
    const end = parts.reduce((text, [, lines]) => text + lines, '').slice(-room);
    // A truncated text begins with a whole line, or well after the cut, which may have split a secret.
    let left = (end.length < totalBytes ? end.replace(/^[^\n]{0,16384}\n?/, '') : end).length;
    return parts
      .toReversed()
      .map(([atMs, lines]) => {
        const kept = lines.slice(Math.max(0, lines.length - left));
        left -= kept.length;
        return { atMs, kept };
      })
      .reverse();
  });
  const text = parts.sort((a, b) => a.atMs - b.atMs).reduce((all, { kept }) => all + kept, '');
  return { text: Buffer.from(text, 'latin1').toString(), cutBytes: total - text.length };
}
