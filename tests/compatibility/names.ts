// A name is `bin NAME`, `flag COMMAND --FLAG` or `PAGE[#HEADING] NAME`, for a page of docs/reference/.
import { globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root, runOrThrow } from '../package/packed.ts';

/** On these pages, a setting belongs to the plugin under whose heading it stands. */
const pluginPages = ['connector-settings', 'converter-settings', 'transform-settings'];

/** Returns today's commands, flags, settings, metrics and conditions. */
export async function currentNames(): Promise<string[]> {
  const bin = join(root, 'bin');
  const executables = readdirSync(bin).filter((name) => statSync(join(bin, name)).mode & 0o100);
  // `npm run check` verifies that these generated pages match the code.
  const pages = globSync(join(root, 'docs/reference/{*-settings,metrics,conditions}.md'));
  const names = [...executables.map((name) => `bin ${name}`), ...(await flags()), ...pages.flatMap(namesOnPage)];
  return [...new Set(names)].sort();
}

async function flags(): Promise<string[]> {
  const help = (...command: string[]) => runOrThrow(join(root, 'bin/naru'), [...command, '--help'], root);
  const names: string[] = [];
  for (const command of (await help()).match(/(?<=^ {2})\S+/gm) ?? []) {
    for (const flag of (await help(command)).match(/--[a-z][a-z-]+/g) ?? []) names.push(`flag ${command} ${flag}`);
  }
  return names;
}

function namesOnPage(file: string): string[] {
  const page = basename(file, '.md');
  const sections = readFileSync(file, 'utf8').split('\n## ');
  return sections.flatMap((section) => {
    const kind = pluginPages.includes(page) ? `${page}#${section.split('\n', 1)}` : page;
    const names = section.match(/(?<=^(?:\| |It shares these settings .*[:,] )`)[\w.-]+(?=`)/gm) ?? [];
    return names.map((name) => `${kind} ${name}`);
  });
}
