import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tools } from '../../services/cli/src/command-table.ts';
import { repositoryFiles } from '../repository-files.ts';

/** The commands that npm installs. Unlike the scripts of bin/, they need Node in the PATH, but no shell. */
const npmFolder = 'services/cli/bin';

/**
 * Returns the commands and the manifests that list them. Apache's distribution names a tool with `.sh`, and
 * Confluent's and Homebrew's without. The scripts are files because npm leaves symbolic links out of a package, and
 * each contains its command because the launchers of pnpm and Yarn do not pass on the name that the user typed.
 */
export function toolFiles(root: string): [path: string, content: string][] {
  const scripts = Object.entries(tools).flatMap(([tool, command]) => {
    const script = `#!/bin/sh\nexec "$(dirname "$(readlink -f "$0")")/naru" ${command} "$@"\n`;
    return [tool, `${tool}.sh`].map((name) => ({ name, script }));
  });
  const names = ['naru', ...scripts.map(({ name }) => name)].sort((a, b) => a.localeCompare(b, 'en'));
  const bin = Object.fromEntries(names.map((name) => [name, `${npmFolder}/${name.replace(/\.sh$/, '')}.mjs`]));
  const read = (file: string) => JSON.parse(readFileSync(join(root, file), 'utf8'));
  const lock = read('package-lock.json');
  lock.packages[''].bin = bin;
  return [
    ...scripts.map(({ name, script }): [string, string] => [`bin/${name}`, script]),
    ...Object.entries({ naru: '', ...tools }).map(([tool, command]): [string, string] => [
      `${npmFolder}/${tool}.mjs`,
      npmCommand(command),
    ]),
    ['package.json', `${JSON.stringify({ ...read('package.json'), bin }, null, 2)}\n`],
    ['package-lock.json', `${JSON.stringify(lock, null, 2)}\n`],
  ];
}

/** The second line is a string and a comment for Node. It keeps `sh node_modules/.bin/kafka-topics.sh` working. */
function npmCommand(command: string): string {
  const words = (command.match(/\S+/g) ?? []).map((word) => `'${word}'`);
  return [
    '#!/usr/bin/env node',
    `':' //; exec node "$0" "$@"`,
    "import { launch } from '../launcher/launch.mjs';",
    `await launch(${words.join(', ')});\n`,
  ].join('\n');
}

export function existingToolScripts(root: string): string[] {
  return repositoryFiles(root, ['bin', npmFolder]).filter((path) => path !== 'bin/naru');
}
