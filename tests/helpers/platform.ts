/** Options for tests that need something that a system may be missing. */
import { existsSync } from 'node:fs';

export const IS_WINDOWS = process.platform === 'win32';
const IS_WINE = IS_WINDOWS && 'WINELOADER' in process.env;

export const NEEDS_PROC = { skip: !existsSync('/proc/self/stat') && 'it needs /proc' };
export const needsPosix = (what: string) => ({ skip: IS_WINDOWS && `Windows has no ${what}` });
export const notUnderWine = (what: string) => ({ skip: IS_WINE && `Wine has no ${what}` });
