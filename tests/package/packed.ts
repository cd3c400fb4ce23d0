import { existsSync } from 'node:fs';
import { copyFile, cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { repositoryFiles } from '../../scripts/repository-files.ts';
import { type Output, run as runProgram } from '../harness/processes.ts';

export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

interface Place {
  readonly cwd: string;
  /** Directory of the `node` that the program and its child processes must use. */
  readonly path?: string;
  readonly timeoutMs?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs a program until it exits. Does not throw if its exit status is not 0. */
export function run(program: string, argv: readonly string[], place: string | Place): Promise<Output> {
  const { cwd, path, env, timeoutMs = 120_000 } = typeof place === 'string' ? { cwd: place } : place;
  const ofPath = path === undefined ? undefined : { PATH: `${path}${delimiter}${process.env.PATH}` };
  return runProgram(program, argv, { cwd, env: { ...env, ...ofPath }, timeoutMs });
}

export async function runOrThrow(program: string, argv: readonly string[], place: string | Place): Promise<string> {
  const { status, stdout, stderr } = await run(program, argv, place);
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}

export const pinnedNode = join(root, 'node_modules', '.bin', 'node');

/**
 * Returns the pinned Node, and the system's Node if it is version 20 or later, which the published package supports.
 */
export async function nodes(): Promise<string[]> {
  const path = (process.env.PATH ?? '').split(delimiter).filter((directory) => !directory.includes('node_modules'));
  const own = path.map((directory) => join(directory, 'node')).find((file) => existsSync(file));
  const version = own === undefined ? '' : await runOrThrow(own, ['--version'], root);
  return Number(/^v(\d+)/.exec(version)?.[1]) >= 20 ? [pinnedNode, own as string] : [pinnedNode];
}

/** Copies the repository's files as they are now, committed or not. */
export async function copyRepository(into: string): Promise<void> {
  const files = repositoryFiles(root, copied).filter((file) => !file.endsWith('.test.ts'));
  for (const directory of new Set(files.map((file) => dirname(file))))
    await mkdir(join(into, directory), { recursive: true });
  await Promise.all(files.map((file) => copyFile(join(root, file), join(into, file))));
}

const copied = [
  '.gitignore',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'LICENSE',
  'bin',
  'config',
  'docs',
  'examples',
  'packages',
  'services',
  'scripts',
];

/** Packs services like `npm pack -w`, and `naru` like `npm pack`. Returns the tarballs in the same order. */
export function pack(names: readonly string[], into: string): Promise<string[]> {
  // One at a time: while npm packs a workspace, the other workspaces cannot import its sources.
  return inCopy((copy) => Array.fromAsync(names, (name) => packIn(copy, into, name)));
}

/** Packs the repository itself, the package `naru`. */
export function packNaru(into: string): Promise<string> {
  return inCopy((copy) => packIn(copy, into, 'naru'));
}

async function packIn(copy: string, into: string, name: string): Promise<string> {
  const argv = name === 'naru' ? [] : ['-w', `services/${name}`];
  const printed = await runOrThrow('npm', ['pack', ...argv, '--json', '--pack-destination', into], {
    cwd: copy,
    env: { NARU_DECLARATIONS: join(copy, 'node_modules/.declarations') },
    timeoutMs: 400_000,
  });
  return join(into, /[\w.-]+\.tgz/.exec(printed)?.[0] as string);
}

/**
 * Packing temporarily replaces the `package.json` of a service. Other tests must not see that, so it runs in a copy.
 */
async function inCopy<Result>(work: (copy: string) => Promise<Result>): Promise<Result> {
  const copy = await mkdtemp(join(tmpdir(), 'naru-pack-'));
  try {
    await copyRepository(copy);
    await linkModules(copy);
    return await work(copy);
  } finally {
    await rm(copy, { recursive: true });
  }
}

/** Links the dependencies of the repository into the copy, which keeps its own workspaces. */
async function linkModules(copy: string): Promise<void> {
  const [from, to] = [join(root, 'node_modules'), join(copy, 'node_modules')];
  await mkdir(to);
  for (const name of await readdir(from)) if (name !== '@naru') await symlink(join(from, name), join(to, name));
  // The links remain relative, as npm creates them.
  await cp(join(from, '@naru'), join(to, '@naru'), { recursive: true, verbatimSymlinks: true });
}

/** npm's errors if the registry is not reachable and the package is not in its cache. */
export const unreachable = /E(?:NOTFOUND|CONNREFUSED|CONNRESET|TIMEDOUT|AI_AGAIN|NETUNREACH|NOTCACHED)\b/;

/** Installs packages into a project. Returns why that is not possible on this machine, or undefined after success. */
export async function install(project: string, packages: readonly string[]): Promise<string | undefined> {
  const argv = ['install', '--prefer-offline', '--no-audit', '--no-fund', '--fetch-retries=1', ...packages];
  const { status, stdout, stderr } = await run('npm', argv, { cwd: project, timeoutMs: 400_000 });
  if (status === 0) return undefined;
  if (unreachable.test(stderr)) return `the package registry is not reachable for ${packages.join(' ')}`;
  throw new Error(`npm ${argv.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
}

/** A project outside the repository, which contains only the tarball. */
export async function emptyProject(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'naru-project-'));
  await writeFile(join(directory, 'package.json'), '{"private":true}\n');
  return directory;
}

/** Links a package from the repository instead of installing it from the registry. */
export async function installFromRepository(project: string, name: string): Promise<void> {
  const path = join(project, 'node_modules', name);
  await mkdir(dirname(path), { recursive: true });
  if (!existsSync(path)) await symlink(join(root, 'node_modules', name), path);
}

/** The code block of a README that starts with this comment. */
export async function exampleOf(readme: string, name: string): Promise<string> {
  const text = await readFile(join(root, readme), 'utf8');
  const blocks = [...text.matchAll(/^```\w+\n([\s\S]*?)^```$/gm)].map((match) => match[1] as string);
  const block = blocks.find((code) => code.startsWith(`// ${name}`));
  if (block === undefined) throw new Error(`${readme} has no example ${name}`);
  return block;
}
