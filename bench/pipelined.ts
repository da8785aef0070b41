/** How fast are short values, when clients send 16 requests at a time? */

import { compareWithReference, USUAL } from './compare.js';
import { rateCells } from './figures.js';
import { fill, GET, SET } from './load.js';
import type { BenchOptions } from './options.js';

export async function pipelined({
  figures,
  rounds,
  requests,
  summary,
}: BenchOptions): Promise<void> {
  const load = { ...USUAL, rounds, summary, requests, pipeline: 16, valueBytes: 32 };
  const sets = await compareWithReference('SET, 32 bytes, pipeline 16', { ...load, command: SET });
  const prepare = (port: number) => fill(port, load.keys, load.valueBytes);
  const gets = await compareWithReference('GET, 32 bytes, pipeline 16', {
    ...load,
    command: GET,
    prepare,
  });
  figures.set('commands', 'SET, pipelines of 16', rateCells(sets));
  figures.set('commands', 'GET, pipelines of 16', rateCells(gets));
}
