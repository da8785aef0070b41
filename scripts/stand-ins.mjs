// The sources that are replaced in the bundles of the server.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { OPTIONS } from './options.mjs';

const PARSER_FILES = 'scripting/compiler/parser-files.ts';
/** The inputs of the stand-ins, beside the sources that they replace. */
export const STAND_IN_SOURCES = ['scripts/stand-ins.mjs', 'node_modules/fengari/package.json'];

/** Returns the plugin. */
export async function standIns(build) {
  const parserFiles = `export const parserFiles = () => (${await textOfParserFiles(build)});`;
  return {
    name: 'stand-ins',
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]parser-files\.ts$/ }, () => ({ contents: parserFiles }));
    },
  };
}

/** Reads and patches fengari's files now, so that no server has to. */
async function textOfParserFiles(build) {
  const define = {
    'import.meta.url': JSON.stringify(pathToFileURL(join(process.cwd(), PARSER_FILES))),
  };
  const options = { ...OPTIONS, entryPoints: [PARSER_FILES], format: 'esm', define, write: false };
  const [{ text }] = (await build(options)).outputFiles;
  const { parserText } = await import(`data:text/javascript,${encodeURIComponent(text)}`);
  return parserText();
}
