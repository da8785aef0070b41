/** The options of `npm run bench`. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { Figures } from './figures.js';
import { Summary } from './summary.js';

export interface BenchOptions {
  /** The number of rounds of each benchmark on each server. */
  readonly rounds: number;
  /** The number of requests in a round. */
  readonly requests: number;
  /** The number of keys for the measurement of memory. */
  readonly memoryKeys: number;
  /** The number of keys inserted while the longest wait is measured, and the most with which requests are. */
  readonly growthKeys: number;
  /** Chooses the keys and requests of the loads of applications. */
  readonly seed: number;
  /** Collects the results of loads. */
  readonly summary: Summary;
  /** Collects the rows of the published tables. */
  readonly figures: Figures;
}

const FULL = {
  rounds: 5,
  requests: 1_000_000,
  memoryKeys: 2_000_000,
  growthKeys: 5_000_000,
};

const QUICK = {
  rounds: 2,
  requests: 200_000,
  memoryKeys: 200_000,
  growthKeys: 500_000,
};

function positive(text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('It must be a whole number above 0.');
}

/** Reads the command line: the options, and the names of benchmarks. An empty list of names selects all. */
export function readOptions(names: readonly string[]): {
  readonly options: BenchOptions;
  readonly selected: readonly string[];
  /** Whether to save the figures. */
  readonly update: boolean;
} {
  const program = new Command('bench')
    .description('Compares this server with Valkey. Nothing is asserted.')
    .argument('[benchmark...]', `which of: ${names.join(', ')}`)
    .option('--quick', 'fewer rounds and requests')
    .option('--rounds <count>', 'rounds of each benchmark', positive)
    .option('--requests <count>', 'requests of each round', positive)
    .option('--growth-keys <count>', 'the most keys while a table grows', positive)
    .option('--seed <number>', 'of the loads of applications', positive)
    .addOption(new Option('--update', 'write the results to bench/figures.json').conflicts('quick'))
    .parse();
  const {
    quick,
    update = false,
    ...given
  } = program.opts<Partial<BenchOptions> & { quick?: true; update?: true }>();
  const unknown = program.args.find((name) => !names.includes(name));
  if (unknown !== undefined) program.error(`error: no benchmark is called '${unknown}'`);
  return {
    options: {
      seed: 1,
      ...(quick ? QUICK : FULL),
      ...given,
      summary: new Summary(),
      figures: new Figures(),
    },
    selected: program.args,
    update,
  };
}
