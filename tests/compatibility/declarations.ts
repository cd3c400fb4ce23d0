import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Output } from '../harness/processes.ts';
import { root, run } from '../package/packed.ts';

/** Maps the name by which a program imports an entry point to its declarations. */
type Entries = Readonly<Record<string, string>>;

/** The classes whose names end in `Calls` are parts of `Admin`. */
const classes = /^(?:export )?declare (?:abstract )?class (?:\w+Calls\b|(\w+)).*?^}/gms;
const privateMembers = /^\s*(?:#private|private .*);$/gm;
/** A public member of a class with all its lines. */
const wholeMembers =
  /^ {4}(?!constructor|private )(?:(?:static|abstract|protected|readonly|get|set) )*(\w+)[?(<:].*\n(?: {4}[ })\]].*\n)*/gm;
const members = /^ {4}(?!constructor)(?:readonly )?(\w+)(?=[(<:])/gm;

/**
 * The generic classes of Streams return each other, and the compiler would follow every chain of calls, through
 * millions of types. The released methods therefore refer to today's classes, and each class is compared by itself.
 */
const chainedClasses = /(?<!class )\b\w*K(?:Grouped)?(?:Stream|Table)(?=<)/g;

const compilerOptions = {
  noEmit: true,
  strict: true,
  skipLibCheck: true,
  target: 'es2024',
  lib: ['es2024', 'esnext.disposable'],
  module: 'nodenext',
  types: ['node'],
};

/** Returns the public entry points of all packages in the `node_modules` of a folder. */
function entriesIn(folder: string): Entries {
  const entries: Record<string, string> = {};
  for (const file of globSync('node_modules/{naru,@naru/*}/package.json', { cwd: folder })) {
    const { name, exports } = JSON.parse(readFileSync(join(folder, file), 'utf8'));
    for (const [path, { types }] of Object.entries<{ types?: string }>(exports))
      if (path !== './internal' && types !== undefined) entries[join(name, path)] = join(dirname(file), types);
  }
  return entries;
}

/**
 * Compiles a program that assigns the exports of the project's packages to their declarations in `FOLDER/released`, and
 * that imports the released types by their names. It leaves out the exports and the members of classes whose names are
 * not promised.
 */
export function compareDeclarations(project: string, folder: string, promised: readonly string[]): Promise<Output> {
  const released = join(folder, 'released');
  const entries = Object.entries(entriesIn(released));
  if (entries.length === 0) throw new Error(`${released} has no packages`);
  const isPromised = (name: string): boolean => promised.includes(name);
  const releasedClasses = new Map<string, string>();
  const incomplete = new Set<string>();
  const chained = new Set<string>();
  // Private members would make classes nominal. Only the public members must be compatible.
  copyDeclarations(released, released, (whole, name) => {
    const text = whole.replaceAll(wholeMembers, (member, memberName) => (isPromised(memberName) ? member : ''));
    // Several packages may have a class with this name.
    releasedClasses.set(name, `${releasedClasses.get(name) ?? ''}${text}`);
    if (name === 'Admin' || text !== whole || text.match(privateMembers)) incomplete.add(name);
    for (const each of text.match(chainedClasses) ?? []) chained.add(each);
    return text.replaceAll(privateMembers, '').replaceAll(chainedClasses, `import('${folder}/check.js').streams.$&`);
  });
  copyDeclarations(project, folder, (text, name) =>
    withOptionalAdditions(text, incomplete.has(name) ? releasedClasses.get(name)! : text).replaceAll(
      privateMembers,
      '',
    ),
  );
  const statements = entries.flatMap(([name, file], i) => [
    `import * as current${i} from '${name}';`,
    `import * as released${i} from './released/${file.replace(/\.d\.ts$/, '.js')}';`,
    // `naru/streams` is built from the same sources.
    name === '@naru/streams'
      ? `export const entry${i}: Record<keyof Promised<typeof released${i}>, unknown> = current${i};`
      : `export const entry${i}: Promised<typeof released${i}> = current${i};`,
    ...(name === 'naru/streams' ? [...chained] : []).map(
      (type) => `export const as${type} = <K, V>(it: current${i}.${type}<K, V>): released${i}.${type}<K, V> => it;`,
    ),
    `export type { ${exportedTypes(join(released, file))
      .filter(isPromised)
      .map((type) => `${type} as ${type}_${i}`)} } from '${name}';`,
  ]);
  statements.push(
    "export * as streams from 'naru/streams';",
    `type Promised<Entry> = Pick<Entry, keyof Entry & ('${promised.join("' | '")}')>;`,
  );
  writeFileSync(join(folder, 'check.ts'), statements.join('\n'));
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['check.ts'] }));
  return run(join(root, 'node_modules/.bin/tsc'), ['-p', '.', '--singleThreaded'], { cwd: folder, timeoutMs: 300_000 });
}

function copyDeclarations(from: string, to: string, changeClass: (text: string, name: string) => string): void {
  for (const file of globSync('**/{package.json,*.d.ts}', { cwd: from, exclude: ['**/types-commonjs'] })) {
    mkdirSync(dirname(join(to, file)), { recursive: true });
    const content = readFileSync(join(from, file), 'utf8');
    writeFileSync(
      join(to, file),
      content.replaceAll(classes, (text, name = 'Admin') => changeClass(text, name)),
    );
  }
}

/**
 * A program can pass only real instances of a class with private members, so a parameter of that type must not demand
 * later members from the released declaration.
 */
function withOptionalAdditions(current: string, released: string): string {
  const isReleased = (name: string): boolean => new RegExp(`^ {4}(?:\\w+ )*${name}\\b`, 'm').test(released);
  return current.replaceAll(members, (member, name) => (isReleased(name) ? member : `${member}?`));
}

function exportedTypes(file: string): string[] {
  const text = readFileSync(file, 'utf8');
  const [, index] = /^export \* from '(.*)\.js';$/m.exec(text) ?? [];
  if (index !== undefined) return exportedTypes(join(dirname(file), `${index}.d.ts`));
  return text.match(/(?<=^export type \{ (?:\w+ as )?)\w+(?= \})|(?<=^export (?:interface|type) )\w+/gm) ?? [];
}
