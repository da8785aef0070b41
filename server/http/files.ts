/** What is loaded only when it is needed, so that a server without an HTTP port starts no slower for it. */
import { createRequire } from 'node:module';

/** The URL of a file in dist/bundle, whether this code runs in the program, in the library or compiled on its own. */
function builtFile(name: string): URL {
  const isBundled = !import.meta.url.endsWith('/server/http/files.js');
  return new URL(`${isBundled ? '..' : '../..'}/bundle/${name}`, import.meta.url);
}

export function loadPackages(): typeof import('./packages.js') {
  return createRequire(builtFile('main.js'))('./http-packages.cjs');
}

export function loadHttp(): typeof import('node:http') {
  return createRequire(import.meta.url)('node:http');
}
