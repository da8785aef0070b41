/**
 * The preload: Node runs it through `NODE_OPTIONS` in the descendants of `valkey-ts exec` and of tests,
 * and each entry point for tests loads it too. It must not import the engine.
 */
import { fileURLToPath } from 'node:url';
import { addressGuard } from './address-guard.js';
import { TRIED_NODES } from './node-options.js';
import { Redirector } from './redirector.js';

delete process.env[TRIED_NODES];
if (addressGuard.outside === null)
  addressGuard.setOutside(new Redirector(fileURLToPath(import.meta.url)));

export { addressGuard };
