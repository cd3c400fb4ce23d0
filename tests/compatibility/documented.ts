import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../package/packed.ts';

const pages = ['README.md', 'services/*/README.md', 'docs/**/*.md'];
const examples = ['examples/**/*.ts', 'services/testing/examples/*'];
const notForUsers = ['docs/{internals,releases,api}/**'];

const wordsIn = (text: string): string[] => text.match(/[A-Za-z_]\w+/g) ?? [];

/** Returns the names in the declarations that the code in the manual or an example also has. */
export function documentedNames(declarationFiles: readonly string[]): string[] {
  const read = (patterns: string[]): string[] =>
    globSync(patterns, { cwd: root, exclude: notForUsers }).map((file) => readFileSync(join(root, file), 'utf8'));
  const code = [...read(examples), ...read(pages).flatMap((page) => page.match(/^ *```.*?^ *```|`[^`]+`/gms) ?? [])];
  const shown = new Set(code.flatMap(wordsIn));
  const declared = declarationFiles.flatMap((file) =>
    wordsIn(readFileSync(file, 'utf8').replaceAll(/\/\*.*?\*\//gs, '')),
  );
  return [...new Set(declared)].filter((name) => shown.has(name)).sort();
}
