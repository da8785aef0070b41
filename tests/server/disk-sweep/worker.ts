/** A thread that performs runs, one after the other. It has its own `node:fs`. */
import { parentPort } from 'node:worker_threads';
import { perform } from './trial.js';

parentPort?.on('message', async (run) => parentPort.postMessage(await perform(run)));
