/** All stream commands. */
import type { Command } from '../command/command.js';
import { xadd } from './add.js';
import { xautoclaim, xclaim } from './claim.js';
import { xackdel, xdel, xdelex } from './delete.js';
import { xack, xgroup } from './group-commands.js';
import { xinfo } from './info.js';
import { xpending } from './pending.js';
import { xlen, xrange, xrevrange, xsetid } from './range.js';
import { xread, xreadgroup } from './read.js';
import { xtrim } from './trim.js';

export const STREAM_COMMANDS: readonly Command[] = [
  xadd,
  xtrim,
  xdel,
  xdelex,
  xlen,
  xrange,
  xrevrange,
  xread,
  xreadgroup,
  xgroup,
  xack,
  xackdel,
  xpending,
  xclaim,
  xautoclaim,
  xinfo,
  xsetid,
];
