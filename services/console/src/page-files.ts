import { readdirSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { extname, join } from 'node:path';
import process from 'node:process';

/**
 * Returns the files of the page by name, ready for a browser. In a release, this module contains the precomputed
 * result; see `scripts/package/console-page.ts`.
 */
export function readPageFiles(): ReadonlyMap<string, string> {
  const folder = join(import.meta.dirname, 'page');
  const names = readdirSync(folder).filter((name) => /\.(?:ts|css|html)$/.test(name));
  return new Map(names.map((name) => [name, readPageFile(join(folder, name))]));
}

function readPageFile(path: string): string {
  const text = readFileSync(path, 'utf8');
  return extname(path) === '.ts' ? withoutTypes(text) : text;
}

/** Node warns once that this function is experimental. The warning is irrelevant to the operator of a broker. */
function withoutTypes(source: string): string {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
