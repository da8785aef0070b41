/** The figures of a whole run in a few lines: the means of all loads, and those in which this server is behind. */
import { geometricMean, median, type Rounds, ratiosOf } from './report.js';

/** Both ratios are above 1 where this server is better. */
interface Line {
  readonly name: string;
  readonly throughput: number;
  readonly cpu: number;
}

export class Summary {
  private readonly lines: Line[] = [];
  private readonly headlines: string[] = [];

  /** Adds a line that comes before the means of single commands. */
  addHeadline(text: string): void {
    this.headlines.push(text);
  }

  /** @param perSecond - Requests, or what else the load counts. @param cpu - The time for each of them. */
  add(name: string, perSecond: Rounds, cpu: Rounds): void {
    const throughput = median(ratiosOf(perSecond));
    this.lines.push({ name, throughput, cpu: 1 / median(ratiosOf(cpu)) });
  }

  print(): void {
    const { lines } = this;
    if (lines.length < 2) return;
    for (const text of this.headlines) console.log(`\n${text}`);
    const mean = (figure: 'throughput' | 'cpu') =>
      geometricMean(lines.map((line) => line[figure])).toFixed(2);
    console.log(`\nGeometric means of ${lines.length} loads of single commands`);
    console.log(`  throughput, valkey-ts ÷ Valkey: ${mean('throughput')}`);
    console.log(`  CPU time, Valkey ÷ valkey-ts:   ${mean('cpu')}`);
    const behind = lines.filter(({ throughput }) => throughput < 1);
    if (behind.length > 0) console.log('Less throughput than Valkey');
    for (const { name, throughput } of behind.sort((a, b) => a.throughput - b.throughput)) {
      console.log(`  ${throughput.toFixed(2)}  ${name}`);
    }
  }
}
