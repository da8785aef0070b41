// The options of esbuild that the bundles have in common.

/** @import { BuildOptions } from 'esbuild' */

/** The options with which all sources are bundled. @type {BuildOptions} */
export const OPTIONS = {
  bundle: true,
  platform: 'node',
  target: 'node26',
  packages: 'external',
  legalComments: 'none',
  logLevel: 'warning',
};

/** For CommonJS, which Node starts sooner than modules. @type {BuildOptions} */
export const COMMON_JS = {
  ...OPTIONS,
  format: 'cjs',
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'moduleUrl' },
  banner: {
    js: "'use strict'; const moduleUrl = require('node:url').pathToFileURL(__filename).href;",
  },
};

/**
 * The value of a chunk's file is a function (`Chunk` in runtime/chunks.ts). Run as a script, the file gives it to the
 * caller; loaded by `require`, it exports it. Only `arguments` tells the two apart: vitest's vm pools call a module without
 * `this`, and `node -e` has a global `module`.
 */
const GIVE_OR_EXPORT =
  "((chunk) => (typeof arguments === 'undefined' ? chunk : (module.exports = chunk)))";

/**
 * For a chunk of the server: see chunks.mjs. It includes the packages that it needs, as Node takes as long to find and
 * compile their files as all the rest of a start.
 *
 * @type {BuildOptions}
 */
export const CHUNK = {
  ...COMMON_JS,
  packages: 'bundle',
  // ws would look for native add-ons.
  define: {
    ...COMMON_JS.define,
    'process.env.WS_NO_BUFFER_UTIL': 'true',
    'process.env.WS_NO_UTF_8_VALIDATE': 'true',
  },
  // The inner parentheses make V8 compile the function at once, without a scan before.
  banner: {
    js: `${GIVE_OR_EXPORT}((function (require, exportsOf, __filename) {${COMMON_JS.banner.js} const module = {};`,
  },
  footer: { js: 'return module.exports.default; }));' },
  outExtension: { '.js': '.cjs' },
  // The text stays in memory. Names are kept, for stack traces and profiles.
  minifyWhitespace: true,
  lineLimit: 200,
  // For trace.mjs. Generated sources contain absolute paths, which would make the hash differ between clones.
  sourcemap: 'external',
  sourcesContent: false,
  metafile: true,
};
