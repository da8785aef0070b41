/** The source code of a debugged script, with its breakpoints. */
import { withoutFinalLineBreaks } from '../../../protocol/refusals/refusal.js';

const MAX_BREAKPOINTS = 64;
/** Lines listed before and after a line by default. */
const CONTEXT = 5;

export class DebuggedSource {
  /** Number of the line that runs next, from 1. */
  current = 0;
  readonly breakpoints: number[] = [];
  private readonly lines: readonly string[];

  constructor(text: string) {
    this.lines = withoutFinalLineBreaks(text).split('\n');
  }

  get isAtBreakpoint(): boolean {
    return this.breakpoints.includes(this.current);
  }

  /** Formats a line: `->#12  return 1`. `->` marks the current line, `#` a breakpoint. */
  show(line: number): string {
    const text = this.lines[line - 1] ?? '<out of range source code line>';
    const arrow = line === this.current ? '->' : '  ';
    const mark = this.breakpoints.includes(line) ? '#' : ' ';
    return `${arrow}${mark}${String(line).padEnd(3)} ${text}`;
  }

  /** Formats a line with `context` lines before and after it. @param around - 0 for the current line. */
  list(around: number, context = CONTEXT): string[] {
    const middle = around > 0 ? around : this.current;
    const shown: string[] = [];
    const last = Math.min(this.lines.length, middle + context);
    for (let line = Math.max(1, middle - context); line <= last; line++) {
      shown.push(this.show(line));
    }
    return shown;
  }

  all(): string[] {
    return this.lines.map((_, i) => this.show(i + 1));
  }

  /** Sets a breakpoint. Returns an error message, or null. */
  setBreakpoint(line: number): string | null {
    const { breakpoints } = this;
    if (breakpoints.length >= MAX_BREAKPOINTS) return 'Too many breakpoints set.';
    if (line > this.lines.length || breakpoints.includes(line)) return 'Wrong line number.';
    breakpoints.push(line);
    return null;
  }

  /** Returns whether there was a breakpoint. */
  removeBreakpoint(line: number): boolean {
    const i = this.breakpoints.indexOf(line);
    if (i >= 0) this.breakpoints.splice(i, 1);
    return i >= 0;
  }
}
