/** The Markdown files of the project, and their code blocks. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../helpers/packed.js';

export const PAGES = [
  ...readdirSync(ROOT),
  'tests/README.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true }).map((file) => `docs/${file}`),
].filter((file) => file.endsWith('.md') && !file.includes('node_modules'));

export interface Block {
  readonly language: string;
  readonly code: string;
  /** `page:line` of the opening fence. */
  readonly place: string;
  /** The texts of the HTML comments right before it. */
  readonly marks: readonly string[];
}

const FENCED = /^((?: *<!--.*-->\n+)*)( *)```(\w*).*\n([\s\S]*?)^ *```$/gm;

export const read = (page: string) => readFileSync(join(ROOT, page), 'utf8');

export function blocksOf(page: string): Block[] {
  const text = read(page);
  return [...text.matchAll(FENCED)].map(
    ({ 1: comments, 2: indent, 3: language, 4: code, index }) => ({
      language,
      code: code.replace(new RegExp(`^${indent}`, 'gm'), ''),
      place: `${page}:${text.slice(0, index + comments.length).split('\n').length}`,
      marks: [...comments.matchAll(/<!-- *(.*?) *-->/g)].map(([, mark]) => mark),
    }),
  );
}

/** A page without its code blocks. */
export const proseOf = (page: string) => read(page).replace(FENCED, '');
