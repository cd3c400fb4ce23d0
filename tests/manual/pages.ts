import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '../..');

/** The paths of all pages in `docs/`, relative to the repository. */
export const manualPages: readonly string[] = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.md'))
  .map((path) => `docs/${path}`);

/** The READMEs that are published with a package. */
export const readmes: readonly string[] = ['README.md', 'services/client/README.md', 'services/testing/README.md'];

export interface CodeBlock {
  readonly language: string;
  readonly code: string;
  /** The line of the opening fence, counted from 1. */
  readonly line: number;
}

/** Matches a fenced block. A block in a list item is indented. */
const fenced = /^ *```(\w*).*\n([\s\S]*?)^ *```$/gm;

export function read(page: string): string {
  return readFileSync(join(root, page), 'utf8');
}

export function codeBlocks(text: string): CodeBlock[] {
  return [...text.matchAll(fenced)].map(({ 1: language = '', 2: code = '', index }) => ({
    language,
    code,
    line: text.slice(0, index).split('\n').length,
  }));
}

/** Returns the inline code spans of a text. */
export function codeSpans(text: string): string[] {
  return [...text.replaceAll(fenced, '').matchAll(/`([^`\n]+)`/g)].map((match) => match[1] as string);
}
