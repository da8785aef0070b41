/** What do the interfaces cost that the other benchmarks leave out? */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchOptions } from '../options.js';
import { title } from '../report.js';
import { commandRows } from './commands.js';
import { libraryRows } from './library.js';
import { programRows } from './programs.js';

export async function interfaces(options: BenchOptions): Promise<void> {
  title('The costs of interfaces: here, a ratio below 1 is better', 'the peer');
  const dir = mkdtempSync(join(tmpdir(), 'valkey-ts-interfaces-'));
  try {
    await libraryRows(options, dir);
    await programRows(options, mkdtempSync(join(dir, 'project-')));
    await commandRows(options);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
