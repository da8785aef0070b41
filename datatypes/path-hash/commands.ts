/** All commands of path hashes. */
import type { Command } from '../command/command.js';
import { phpathcount, phpathscan, phprefixes } from './prefixes.js';
import { phget, phgetall, phmget, phpathexists, phscan } from './read.js';
import { phdel, phmset, phpathdel, phset } from './write.js';

export const PATH_HASH_COMMANDS: readonly Command[] = [
  phdel,
  phget,
  phgetall,
  phmget,
  phmset,
  phpathcount,
  phpathdel,
  phpathexists,
  phpathscan,
  phprefixes,
  phscan,
  phset,
];
