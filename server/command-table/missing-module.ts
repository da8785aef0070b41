/** Finds the built-in module that an unknown command belongs to. */
import type { CommandTable } from './table.js';

/** By the part of a command's name before the dot: its module, and a command that shows whether that is loaded. */
const MODULES = new Map([
  ['json', { name: 'json', witness: 'json.get', option: '--bundle' }],
  ['bf', { name: 'bloom', witness: 'bf.add', option: '--bundle' }],
  ['ft', { name: 'search', witness: 'ft.search', option: '--bundle' }],
  ['ts', { name: 'timeseries', witness: 'ts.add', option: '--emulate redis' }],
  ...['cf', 'cms', 'topk', 'tdigest'].map(
    (prefix) =>
      [prefix, { name: 'sketches', witness: 'cf.add', option: '--emulate redis' }] as const,
  ),
]);

/** The built-in module of the commands with this prefix, if it is off, and an option of the program that loads it. */
export function missingModule(
  prefix: string,
  commands: CommandTable,
): { name: string; option: string } | undefined {
  const module = MODULES.get(prefix);
  return module && !commands.originals.has(module.witness) ? module : undefined;
}
