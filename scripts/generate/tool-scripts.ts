import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tools } from '../../services/cli/src/command-table.ts';

/**
 * Returns the scripts of bin/ and the manifests that list them. Apache's distribution names a tool with `.sh`, and
 * Confluent's and Homebrew's without. The scripts are files because npm leaves symbolic links out of a package, and
 * each contains its command because the launchers of pnpm and Yarn do not pass on the name that the user typed.
 */
export function toolFiles(root: string): [path: string, content: string][] {
  const scripts = Object.entries(tools).flatMap(([tool, command]) => {
    const script = `#!/bin/sh\nexec "$(dirname "$(readlink -f "$0")")/naru" ${command} "$@"\n`;
    return [tool, `${tool}.sh`].map((name) => ({ name, script }));
  });
  const names = ['naru', ...scripts.map(({ name }) => name)].sort((a, b) => a.localeCompare(b, 'en'));
  const bin = Object.fromEntries(names.map((name) => [name, `bin/${name}`]));
  const read = (file: string) => JSON.parse(readFileSync(join(root, file), 'utf8'));
  const lock = read('package-lock.json');
  lock.packages[''].bin = bin;
  return [
    ...scripts.map(({ name, script }): [string, string] => [`bin/${name}`, script]),
    ['package.json', `${JSON.stringify({ ...read('package.json'), bin }, null, 2)}\n`],
    ['package-lock.json', `${JSON.stringify(lock, null, 2)}\n`],
  ];
}

export function existingToolScripts(root: string): string[] {
  return readdirSync(join(root, 'bin')).flatMap((name) => (name === 'naru' ? [] : [`bin/${name}`]));
}
