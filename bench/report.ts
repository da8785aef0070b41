/** Prints figures of both servers side by side, with their ratio and its spread. */

/** A figure of both servers, with the value of each round. */
export interface Measure {
  readonly name: string;
  readonly ours: readonly number[];
  readonly real: readonly number[];
  /** The number of decimals. */
  readonly digits: number;
}

export type Rounds = Pick<Measure, 'ours' | 'real'>;

export function title(text: string, other = 'Valkey'): void {
  console.log(`\n${text}`);
  console.log(row('', ['valkey-ts', other, 'ratio'], 'spread of the ratio'));
}

/** The ratios ours/real, one for each round. */
export function ratiosOf({ ours, real }: Rounds): number[] {
  return ours.map((value, i) => value / (real[i] ?? Number.NaN));
}

/** Prints the medians of both servers, and the median, smallest and largest ratio ours/real. */
export function report({ name, ours, real, digits }: Measure): void {
  const ratios = ratiosOf({ ours, real });
  const spread = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  const ratio = shown(median(ratios), 2);
  console.log(
    row(
      name,
      [shown(median(ours), digits), shown(median(real), digits), ratio],
      ratios.length > 1 && ratio !== 'unknown' ? spread : '',
    ),
  );
}

export function shown(value: number, digits: number): string {
  if (Number.isNaN(value)) return 'unknown';
  return value.toLocaleString('en', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** The median. For an even number of values, the mean of the two in the middle. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}

export function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}

/** Prints a Markdown table. All columns but the first are aligned to the right. */
export function printMarkdown(head: readonly string[], rows: readonly (readonly string[])[]): void {
  const widths = head.map((_, i) =>
    Math.max(...[head, ...rows].map((cells) => cells[i]?.length ?? 0)),
  );
  const rule = widths.map((width, i) => (i === 0 ? '' : ':').padStart(width, '-'));
  console.log();
  for (const cells of [head, rule, ...rows]) {
    const padded = widths.map((width, i) =>
      (cells[i] ?? '')[i === 0 ? 'padEnd' : 'padStart'](width),
    );
    console.log(`| ${padded.join(' | ')} |`);
  }
}

/** A line of a table. */
export function row(name: string, cells: readonly string[], spread: string): string {
  const columns = cells.map((cell) => cell.padStart(12)).join('');
  return `  ${name.padEnd(30)}${columns}   ${spread}`.trimEnd();
}
