/** The names of reports, and how those of an earlier run make room. It needs no engine, because a test that passes uses it too. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { orElse } from '../runtime/probes.js';
import { renameFile } from '../runtime/rename.js';
import { codeOf } from '../runtime/thrown.js';

/** A test may replace these. */
const { closeSync, mkdirSync, openSync, readdirSync, readFileSync, renameSync, statSync } = fs;

const MAX_NAME_LENGTH = 60;
const WRITER = /id="setup">\{"report":\{(?:"writer":"(\d+)@(\w+)(?: (\w+))?")?/;
const digest = (text: string): string => hash('sha256', text).slice(0, 8);

/** @param source - Stands for the test's file, which a runner in watch mode runs again. */
export const writerOf = (pid: number, source?: string): string =>
  `${pid}@${digest(hostname())}${source ? ` ${digest(source)}` : ''}`;

/** Without the number and the extension. What the redactor has hidden becomes `_`. */
export function reportName(title: string): string {
  const words = title.toLowerCase().match(/\([^()]* #\d+\)|[\p{L}\p{N}]+/gu) ?? ['test'];
  const name = words.map((word) => (word.startsWith('(') ? '_' : word)).join('-');
  return [...name].slice(-MAX_NAME_LENGTH).join('').replace(/^-/, '');
}

/** The reports that a directory has now. They are not deleted, as they may be those of another step of a CI job. */
export class EarlierReports {
  private readonly paths: Map<string, RegExp>;

  constructor(directory: string) {
    const files = orElse([], () => readdirSync(directory));
    const entries = files.flatMap((file): [string, RegExp][] => {
      const [, name, number = ''] = /^([\p{L}\p{N}_-]+?)(-\d+)?\.html$/u.exec(file) ?? [];
      if (name === undefined) return [];
      // A title with a hidden part may have been cut elsewhere.
      const start = name.includes('_') && file.length >= MAX_NAME_LENGTH ? '' : '^';
      const pattern = `${start}${name.replace(/-?_-?/g, '.*')}(${number})?$`;
      return [[join(directory, file), new RegExp(pattern, 'u')]];
    });
    this.paths = new Map(entries);
  }

  /** Moves those of this title into `earlier`, if their run has ended or they are of the same `source`. */
  retire(title: string, source?: string): void {
    const name = this.paths.size > 0 ? reportName(title) : '';
    for (const [path, pattern] of this.paths) {
      if (!pattern.test(name)) continue;
      const text = orElse('', () => readFileSync(path, 'latin1'));
      const [isReport, pid, host, ofSource] = WRITER.exec(text) ?? [];
      const isRunning =
        host === digest(hostname()) && orElse(false, () => process.kill(Number(pid), 0));
      this.paths.delete(path);
      if (isReport && (!isRunning || (source && ofSource === digest(source)))) moveAway(path);
    }
  }
}

function moveAway(path: string): void {
  const time = statSync(path, { throwIfNoEntry: false })?.mtime.toISOString().replace(/[-:.]/g, '');
  const target = join(dirname(path), 'earlier', `${basename(path, '.html')}-${time}.html`);
  mkdirSync(dirname(target), { recursive: true });
  // Of several workers, only one creates the target.
  if (time !== undefined && createFile(target)) renameFile(path, target, { renameSync });
}

/** @returns False if it exists. */
export function createFile(path: string): boolean {
  try {
    closeSync(openSync(path, 'wx'));
    return true;
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    return false;
  }
}
