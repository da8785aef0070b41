// The options of esbuild that the bundles have in common.

/** What all sources are bundled with. */
export const OPTIONS = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  packages: 'external',
  legalComments: 'none',
  logLevel: 'warning',
};

/** For CommonJS, which Node starts sooner than modules. */
export const COMMON_JS = {
  ...OPTIONS,
  format: 'cjs',
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'moduleUrl' },
  banner: {
    js: "'use strict'; const moduleUrl = require('node:url').pathToFileURL(__filename).href;",
  },
};

const PARAMETERS = 'require, module, exports, __filename';
/**
 * Run as a script, a file gives its function to the caller. Loaded by `require`, it calls the function itself. Only
 * `arguments` tells the two apart: vitest's vm pools call a module without `this`, and `node -e` has a global `module`.
 */
const GIVE_OR_CALL = `((body) => (typeof arguments === 'undefined' ? body : body(${PARAMETERS})))`;

/**
 * For the server, whose compiled code is kept: see compiled-script.ts. It includes the packages that every server needs,
 * as Node takes as long to find and compile their forty files as all the rest of a start.
 */
export const WHOLE_SERVER = {
  ...COMMON_JS,
  packages: 'bundle',
  // The module is the body of a function. The inner parentheses make V8 compile it at once, without a scan before.
  banner: { js: `${GIVE_OR_CALL}((function (${PARAMETERS}) {${COMMON_JS.banner.js}` },
  footer: { js: '}));' },
  outExtension: { '.js': '.cjs' },
  // The text stays in memory. Names are kept, for stack traces and profiles.
  minifyWhitespace: true,
  lineLimit: 200,
  metafile: true,
};
