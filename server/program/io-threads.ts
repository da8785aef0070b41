/** Gives the program's server I/O threads. Servers inside other programs have none. */
import { openFileLimit, reduceMaxClients } from '../config/startup-checks.js';
import { readOwnFile } from '../context/own-files.js';
import { IoThreads } from '../io-threads/io-threads.js';
import type { Server } from '../server.js';

/**
 * Has other threads accept, read and write connections, as `io-threads` says, now and whenever it changes.
 * Resolves when they run.
 */
export async function useIoThreads(server: Server): Promise<void> {
  const { config, log } = server.context;
  // After an upgrade the file is that of another version, whose threads may lay out the shared memory otherwise.
  const threadCode = readOwnFile('thread.js');
  const follow = async (): Promise<void> => {
    const { ioThreads: wanted } = config.values;
    if (wanted === 1 && server.ioThreads === null) return;
    if (server.ioThreads === null) {
      server.ioThreads = new IoThreads(server, threadCode);
      server.listener.threads = server.ioThreads;
    }
    await server.ioThreads.start();
  };
  let count = config.values.ioThreads;
  config.onChange('io-threads', () => {
    const { ioThreads: wanted } = config.values;
    if (wanted > count && reduceMaxClients(config, openFileLimit(), log) !== undefined) {
      return "The limit of open files is too low for so many threads: raise 'ulimit -n'";
    }
    if (wanted !== count) {
      log.notice(`Changing number of IO threads from ${count} to ${wanted}.`);
    }
    count = wanted;
    void follow();
    return undefined;
  });
  await follow();
}
