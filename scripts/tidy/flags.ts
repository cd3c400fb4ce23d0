import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from '../../services/cli/src/command.ts';
import { codeOf } from './markdown.ts';
import type { Page } from './repository.ts';

/** Maps each command to the flags that it declares. */
export type CommandFlags = ReadonlyMap<string, ReadonlySet<string>>;

/** Returns the flags of every command except `broker` and `coordinator`, which accept any setting as a flag. */
export async function declaredFlags(): Promise<CommandFlags> {
  const folder = join(import.meta.dirname, '../../services/cli/src/commands');
  const files = readdirSync(folder).filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'));
  const modules = await Promise.all(files.map((file) => import(join(folder, file)) as Promise<{ command?: Command }>));
  return new Map(
    modules.flatMap(({ command }) =>
      command === undefined ? [] : [[command.name, new Set([...Object.keys(command.flags), 'help', 'version'])]],
    ),
  );
}

/**
 * Reports flags on a page that the preceding command does not have, as in `naru topics --all`. A flag without a command
 * is not checked, because it may belong to another program or be documented as unsupported.
 */
export function unknownFlags(page: Page, commands: CommandFlags): string[] {
  return codeOf(page).flatMap(({ text, line }) =>
    commandsIn(text).flatMap(({ name, rest }) => {
      const declared = commands.get(name) ?? commands.get(name.replace(/^kafka-/, ''));
      if (declared === undefined) return [];
      const flags = Array.from(rest.matchAll(/(?<=[\s[(])--([a-z][\w.-]*)/gi), (match) => match[1] as string);
      return flags
        .filter((flag) => !declared.has(flag))
        .map((flag) => `${page.path}:${line}: ${name} has no flag --${flag}: see its --help`);
    }),
  );
}

/** A pipe, a semicolon or a comment ends a command. After `--`, a command of naru can name another one. */
function commandsIn(code: string): { readonly name: string; readonly rest: string }[] {
  return code
    .replace(/(\bnaru [^|;&]*) -- (?=[a-z])/g, '$1; naru ')
    .split(/[|;&]|\s#/)
    .flatMap((part) => {
      const [, name, rest] = /(?:^|[\s/])(?:naru (?=[a-z])|(?=kafka-))([a-z-]+)(?:\.sh)?(\s.*)$/.exec(part) ?? [];
      return name === undefined || rest === undefined ? [] : [{ name, rest }];
    });
}
