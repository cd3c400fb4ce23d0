import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFiles } from '../repository-files.ts';

/** A TypeScript source. */
export interface Source {
  readonly path: string;
  readonly text: string;
  readonly lines: readonly string[];
  /** The specifiers of `import … from` and `export … from`, including type imports. */
  readonly imports: readonly string[];
}

export function sourceOf(path: string, text: string): Source {
  // The formatter puts these statements at the beginning of a line. Parsing all files would take seconds.
  const statements = text.matchAll(/^(?:import|export) (?:[^;'"]*? from )?'([^']+)'/gm);
  return { path, text, lines: text.split('\n'), imports: Array.from(statements, ([, name]) => name as string) };
}

/** Includes `import('…')`, both as a type and as an expression. */
export function importsOf({ text, imports }: Source): string[] {
  return [...imports, ...Array.from(text.matchAll(/\bimport\('([^']+)'\)/g), (match) => match[1] as string)];
}

/** A Markdown page. */
export interface Page {
  readonly path: string;
  readonly text: string;
}

/** The files that the checks read. Paths are relative to the root. */
export interface Repository {
  readonly sources: readonly Source[];
  readonly pages: readonly Page[];
  readonly files: readonly string[];
  readonly read: (file: string) => string;
  /** Every file and folder. */
  readonly paths: ReadonlySet<string>;
}

/** Reads the tracked and new files, except generated sources. */
export function readRepository(root: string): Repository {
  return repositoryOf(repositoryFiles(root), (file) => readFileSync(join(root, file), 'utf8'));
}

export function repositoryOf(files: readonly string[], read: (file: string) => string): Repository {
  return {
    files,
    read,
    sources: files
      .filter((file) => /\.tsx?$/.test(file) && !file.includes('/generated/'))
      .map((file) => sourceOf(file, read(file))),
    pages: files.filter((file) => file.endsWith('.md')).map((path) => ({ path, text: read(path) })),
    paths: new Set(files.flatMap((file) => [file, ...foldersOf(file)])),
  };
}

function foldersOf(file: string): string[] {
  const parts = file.split('/').slice(0, -1);
  return ['', ...parts.map((_, i) => parts.slice(0, i + 1).join('/'))];
}
