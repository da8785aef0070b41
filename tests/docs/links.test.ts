/** Each link of a page or a message leads to a file, and to a heading in it. The manual stays short. */
import { existsSync, globSync } from 'node:fs';
import { join, posix } from 'node:path';
import t from 'tap';
import { MANIFEST, ROOT } from '../helpers/packed.js';
import { PAGES, proseOf, read } from './pages.js';

const MANUAL = PAGES.filter((page) => /^docs\/[^/]+$/.test(page));

/** The anchors of a page's headings, as GitHub makes them. */
function anchorsOf(page: string): string[] {
  const slugs = [...proseOf(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title
      .toLowerCase()
      .replace(/\]\([^)]*\)|[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return slugs.map((slug, i) => {
    const earlier = slugs.slice(0, i).filter((other) => other === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

/** The targets of a page's links within the project. */
function linksOf(page: string): { file: string; anchor: string | undefined }[] {
  const prose = proseOf(page).replace(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].map(
    ([, path, anchor]) => ({ file: path ? posix.join(posix.dirname(page), path) : page, anchor }),
  );
}

for (const page of PAGES) {
  t.test(`The links of ${page} lead somewhere`, async (t) => {
    const broken = linksOf(page).filter(
      ({ anchor, file }) =>
        !existsSync(join(ROOT, file)) ||
        (anchor !== undefined && !anchorsOf(file).includes(anchor)),
    );
    t.strictSame(broken, []);
  });
}

t.test('The pages in the package link only to files in the package', async (t) => {
  // npm always adds the first three.
  const shipped = ['README.md', 'LICENSE', 'package.json', ...MANIFEST.files];
  const isShipped = (file: string) => shipped.some((path) => `${file}/`.startsWith(`${path}/`));
  const dead = PAGES.filter(isShipped).flatMap((page) =>
    linksOf(page)
      .filter(({ file }) => !isShipped(file))
      .map(({ file }) => `${page} -> ${file}`),
  );
  t.strictSame(dead, []);
});

for (const index of ['README.md', 'docs/README.md'])
  t.test(`${index} leads to each page of the manual`, async (t) => {
    const linked = [index, ...linksOf(index).map(({ file }) => file)];
    t.strictSame(
      MANUAL.filter((page) => !linked.includes(page)),
      [],
    );
  });

t.test('Each page that a help text, a message or a comment names exists', async (t) => {
  const exclude = ['**/node_modules', 'dist', 'tests'];
  const files = globSync(['**/*.{ts,tsx,mjs}', 'valkey.conf', 'docs/deploy/*'], {
    cwd: ROOT,
    exclude,
  });
  const named = files.flatMap((file) =>
    [...read(file).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(([, page, anchor]) => ({
      file,
      page,
      anchor,
    })),
  );
  t.ok(named.some(({ page }) => page === 'docs/exec.md'));
  t.strictSame(
    named.filter(
      ({ anchor, page }) => !PAGES.includes(page) || (anchor && !anchorsOf(page).includes(anchor)),
    ),
    [],
  );
});
