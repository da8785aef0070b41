// Bundles the console into one HTML file, which server/http/page.ts fills in.
import { readFileSync, writeFileSync } from 'node:fs';

const TEMPLATE = 'console/page.html';

/** Returns the sources. */
export async function bundleConsole(build, path) {
  const { metafile, outputFiles } = await build({
    entryPoints: ['console/main.tsx', 'console/style/index.css'],
    outdir: 'dist',
    write: false,
    bundle: true,
    minify: true,
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
  });
  const textOf = (extension) => outputFiles.find((file) => file.path.endsWith(extension)).text;
  const html = readFileSync(TEMPLATE, 'utf8')
    .replace('<!--style-->', () => `<style>${textOf('.css')}</style>`)
    .replace('<!--script-->', () => `<script>${textOf('.js')}</script>`);
  writeFileSync(path, html);
  return [
    ...Object.keys(metafile.inputs),
    TEMPLATE,
    'console/tsconfig.json',
    'scripts/console.mjs',
  ];
}
