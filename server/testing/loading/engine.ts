/** The parts of the library. Node's own `require` loads this file once for a process, or for a worker thread. */
import { Parts } from '../../program/parts.js';

export const parts = new Parts((script) => script.keepSoon());

process.once('exit', () => parts.keep());
