import { readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { root } from './programs.ts';

const references = new Map<string, readonly string[]>();

/** The absolute paths of the entries and of all files that they can load, directly or indirectly. */
export function filesOf(entries: readonly string[]): string[] {
  const files = new Set(entries.map((entry) => resolve(root, entry)));
  for (const file of files) {
    if (!references.has(file)) references.set(file, referencesOf(file));
    for (const reference of references.get(file) ?? []) files.add(reference);
  }
  return [...files];
}

function referencesOf(file: string): string[] {
  if (!/\.m?[jt]s$/.test(file)) return [];
  const code = readFileSync(file, 'utf8').replace(/^(?:import|export) type [^;]*;/gm, '');
  // Every string that names a file counts, because worker programs and test data are loaded by URL.
  return (code.match(/(?<=["'`])(?:\.\.?|@naru)\/[\w./-]+(?=["'`])/g) ?? []).flatMap((name) => {
    try {
      const path = name.startsWith('.') ? resolve(dirname(file), name) : fileURLToPath(import.meta.resolve(name));
      return statSync(path).isFile() ? [path] : [];
    } catch {
      // The string only resembles the name of a file.
      return [];
    }
  });
}
