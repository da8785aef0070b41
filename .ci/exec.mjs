#!/usr/bin/env node
// Stands in for `exec` where npm runs scripts with cmd.exe. In a POSIX shell the builtin is used: the server then
// replaces the shell, and gets the signals that npm forwards.
import { spawnSync } from 'node:child_process';

const [program, ...args] = process.argv.slice(2);
// Ctrl-C reaches the program too, which may need time to save.
process.on('SIGINT', () => {});
const { error, status } = spawnSync(program, args, { stdio: 'inherit' });
if (error) throw error;
process.exitCode = status ?? 1;
