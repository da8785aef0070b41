// Compares the built types with the report of the public API, which API Extractor makes. With --write, updates it.
import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { ENTRIES } from './library.mjs';

const WORK = resolve('dist/api');
// API Extractor takes one entry point. Of the drop-in, only what it adds to ioredis is ours; that for iovalkey
// is the same.
// The API for modules hands out parts of the engine, and is not covered.
const covered = Object.entries(ENTRIES).filter(([name]) => !['module', 'iovalkey'].includes(name));
const exported = covered.map(([name, source]) => {
  const from = `from '../types/${source}.js';`;
  if (name === 'index') return `export * ${from}`;
  if (name === 'ioredis') {
    return `export { Cluster, InProcessOptions, Redis, setServer, unsetServer } ${from}`;
  }
  const alias = `${name.replace('-', '_')}_entry`;
  return `import * as ${alias} ${from}\nexport { ${alias} };`;
});
mkdirSync(WORK, { recursive: true });
writeFileSync(`${WORK}/all.d.ts`, exported.join('\n'));

const compilerOptions = { module: 'nodenext', target: 'es2022', strict: true, skipLibCheck: true };
const config = ExtractorConfig.prepare({
  packageJsonFullPath: resolve('package.json'),
  configObject: {
    projectFolder: process.cwd(),
    mainEntryPointFilePath: `${WORK}/all.d.ts`,
    newlineKind: 'lf',
    compiler: {
      overrideTsconfig: {
        compilerOptions: {
          ...compilerOptions,
          lib: ['es2023', 'esnext.disposable'],
          types: ['node'],
        },
        files: [`${WORK}/all.d.ts`],
      },
    },
    apiReport: {
      enabled: true,
      includeForgottenExports: true,
      reportFileName: 'valkey-ts',
      reportFolder: resolve('tests/fixtures'),
      reportTempFolder: WORK,
    },
    messages: {
      extractorMessageReporting: { default: { logLevel: 'none', addToApiReportFile: false } },
      tsdocMessageReporting: { default: { logLevel: 'none' } },
    },
  },
});
const isWriting = process.argv.includes('--write');
const { succeeded } = Extractor.invoke(config, { localBuild: isWriting, printApiReportDiff: true });
if (!succeeded) console.error('If the public API is meant to change, run `npm run api`.');
process.exitCode = succeeded ? 0 : 1;
