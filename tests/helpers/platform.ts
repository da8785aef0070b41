/** Options for tests that need something that a system may be missing. */
import { existsSync } from 'node:fs';

export const IS_WINDOWS = process.platform === 'win32';

export const NEEDS_PROC = { skip: !existsSync('/proc/self/stat') && 'it needs /proc' };
export const needsPosix = (what: string) => ({ skip: IS_WINDOWS && `Windows has no ${what}` });
