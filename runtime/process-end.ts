/** Work that must be done before the process ends, in a program that is not ours. */

/** Adds an exit listener without Node's warning about too many. Call the result once to remove it. */
export function onExit(listener: () => void): () => void {
  process.setMaxListeners(process.getMaxListeners() && process.getMaxListeners() + 1);
  process.once('exit', listener);
  return () => {
    process.off('exit', listener);
    process.setMaxListeners(Math.max(0, process.getMaxListeners() - 1));
  };
}
