import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { minifySync, transformSync } from 'rolldown/utils';

const root = join(import.meta.dirname, '../..');

interface Source {
  readonly hash: string;
  readonly references: readonly string[];
}

const sources = new Map<string, Source>();

function hashOf(parts: Iterable<string | Uint8Array>): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(`${part.length}:`).update(part);
  return hash.digest('hex').slice(0, 16);
}

/**
 * Hashes everything that the entry files can execute. Comments, types and layout do not count, and neither does the
 * location of the checkout. The lock file stands for Node and for the libraries.
 */
export function codeHash(entries: readonly string[]): string {
  return hashOf(Array.from(sourcesOf(['package-lock.json', ...entries]).values(), ({ hash }) => hash));
}

/** The absolute paths of the entries and of all files that they refer to, directly or indirectly. */
export function filesOf(entries: readonly string[]): string[] {
  return [...sourcesOf(entries).keys()];
}

function sourcesOf(entries: readonly string[]): Map<string, Source> {
  const found = new Map<string, Source>();
  const files = new Set(entries.map((entry) => resolve(root, entry)));
  for (const file of files) {
    const source = sources.get(file) ?? read(file);
    sources.set(file, source);
    found.set(file, source);
    for (const reference of source.references) files.add(reference);
  }
  return found;
}

function read(file: string): Source {
  if (!/\.m?[jt]s$/.test(file)) return { hash: hashOf([readFileSync(file)]), references: [] };
  const text = readFileSync(file, 'utf8');
  const stripped = transformSync(file, text, { tsconfig: false, typescript: { onlyRemoveTypeImports: true } });
  const minified = minifySync('source.mjs', stripped.code, { compress: false, mangle: false });
  const code = stripped.errors.length + minified.errors.length === 0 ? minified.code : text;
  // Every string that names a file counts, because worker programs and test data are loaded by URL.
  const names = code.match(/(?<=["'`])(?:\.\.?|@naru)\/[\w./-]+(?=["'`])/g) ?? [];
  return { hash: hashOf([code]), references: names.flatMap((name) => fileNamed(name, file) ?? []) };
}

function fileNamed(name: string, parent: string): string | undefined {
  try {
    const path = name.startsWith('.') ? resolve(dirname(parent), name) : fileURLToPath(import.meta.resolve(name));
    return statSync(path).isFile() ? path : undefined;
  } catch {
    // The string only resembles the name of a file.
    return undefined;
  }
}
