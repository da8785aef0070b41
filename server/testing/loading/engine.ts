/** The chunks of the library. Node's own `require` loads this file once for a process, or for a worker thread. */
import { Chunks } from '../../program/chunks.js';

export const chunks = new Chunks((script) => script.keepSoon());

process.once('exit', () => chunks.keep());
