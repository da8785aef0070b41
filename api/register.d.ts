/**
 * `valkey-ts/register`, the preset: as a test runner's setup file, or with `node --import`, it serves the addresses in
 * `valkey-ts.config.json`. Without that file, it serves `localhost:6379` and the addresses in the environment and
 * the `.env` files.
 */
import type { ValkeyServer } from './index.js';

/** The root hooks that mocha reads when it loads the preset with `--require`. */
export declare const mochaHooks: object;

/**
 * Returns the server that `valkey-ts/register` redirects connections to. This is the active `useServer` server if there
 * is one. Otherwise it is this test file's own server, which starts on demand, follows fake timers, and has a `url` for
 * clients in other processes.
 *
 * @param name - That of a server in the project file, a variable such as `QUEUE_URL`, or an address. Defaults to the main server.
 * @throws {Error} After `tests.stop()`, or if there is no such server.
 */
export declare function getServer(name?: string): ValkeyServer;
