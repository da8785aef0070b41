/**
 * The flag in `NODE_OPTIONS` that loads the preload.
 *
 * Turborepo and similar tools pass `NODE_OPTIONS` to a task, but remove the routes and the other variables. The flag
 * therefore names the run directory, in a path segment that Node cancels against the following `..`. The preload itself
 * stays in the package, so that processes which outlive the run, or cannot read its directory, can still start.
 */
import { basename, dirname, sep } from 'node:path';

export const RUN_SEGMENT = 'valkey-ts-run.';
/** The variable in which the `node` wrapper lists the paths that it has started. The preload removes it. */
export const TRIED_NODES = 'VALKEY_TS_TRIED_NODES';

/** @param run - The run directory, under `valkey-ts exec`. */
export function preloadFlag(preload: string, run: string | undefined): string {
  const detour = run ? [RUN_SEGMENT + Buffer.from(run).toString('base64url'), '..'] : [];
  const path = [dirname(preload), ...detour, basename(preload)].join(sep);
  return `--require=${quotedOption(path)}`;
}

/** A value as `NODE_OPTIONS` needs it. */
export function quotedOption(value: string): string {
  return /[\s"\\]/.test(value) ? `"${value.replace(/["\\]/g, '\\$&')}"` : value;
}

/** The run directory of the innermost `valkey-ts exec`. */
export function runNamedIn(options = ''): string | undefined {
  const encoded = options.split(RUN_SEGMENT)[1]?.split(/[\\/]/)[0];
  return encoded && Buffer.from(encoded, 'base64url').toString();
}

/** Whether only Yarn's own preload can read the file. */
export function isInArchive(path: string): boolean {
  return /\.zip[\\/]/.test(path);
}

/**
 * Returns `NODE_OPTIONS` with the flag first, so that other preloads are guarded too. Next 15 needs that position and the
 * `=`: it then drops the flag, which its children get back. Otherwise it joins two `--require` values into one path.
 */
export function withPreload(options: string | undefined, flag: string): string {
  // A copy that a tool such as tap has quoted stays where it is.
  const others = ` ${options ?? ''} `.split(` ${flag} `).map((part) => part.trim());
  return (isInArchive(flag) ? [...others, flag] : [flag, ...others]).filter(Boolean).join(' ');
}
