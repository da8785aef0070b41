/** Loads `node:ffi`, which Node has since 26.9. */
import { orElse } from './probes.js';

/** Undefined if this runtime does not have the module. */
export function loadFfi(): typeof import('node:ffi') | undefined {
  const { emitWarning } = process;
  // The user has not asked for this experimental module, and can do nothing about its warning.
  process.emitWarning = () => {};
  const ffi = orElse(undefined, () => process.getBuiltinModule('node:ffi'));
  process.emitWarning = emitWarning;
  return ffi;
}
