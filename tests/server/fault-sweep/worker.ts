/** A thread that performs runs, one after the other. */
import { parentPort } from 'node:worker_threads';
import { SystemDisk } from '../../../persistence/system-disk.js';
import { perform } from './trial.js';

/** Other threads would finish their file operations at varying moments, and a run could not be repeated. */
function withoutThreads<T>(target: T, ...names: string[]): T {
  for (const name of names) {
    target[`${name}Async`] = async function (...args) {
      return this[name](...args);
    };
  }
  return target;
}

const { open } = withoutThreads(SystemDisk.prototype, 'open', 'rename', 'syncFolder');
SystemDisk.prototype.open = function (...args) {
  return withoutThreads(open.apply(this, args), 'write', 'sync', 'close');
};

const { openFolder } = SystemDisk.prototype;
SystemDisk.prototype.openFolder = function (path) {
  return withoutThreads(openFolder.call(this, path), 'sync');
};

parentPort?.on('message', async (run) => parentPort.postMessage(await perform(run)));
