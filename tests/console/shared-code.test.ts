import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import t from 'tap';

t.test("the server's files that the console imports load without Node's globals", async (t) => {
  const options = { bundle: true, write: false, metafile: true, outdir: 'dist' };
  const { metafile } = await build({ ...options, entryPoints: ['console/main.tsx'] });
  const shared = Object.keys(metafile.inputs).filter(
    (path) => !/^console\/|node_modules/.test(path),
  );
  t.ok(shared.includes('protocol/reply-decoder.ts'));
  const contents = shared.map((path) => `import './${path}';`).join('');
  const { outputFiles } = await build({ ...options, stdin: { contents, resolveDir: '.' } });
  t.doesNotThrow(() => runInNewContext(outputFiles[0].text, { TextDecoder, TextEncoder }));
});
