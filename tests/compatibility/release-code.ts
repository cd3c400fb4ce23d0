/** Provides the code of earlier releases from the history of the repository. */
import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { lastingPath } from '../harness/guardian/run.ts';
import type { Release } from './releases.ts';

const projectRoot = join(import.meta.dirname, '../..');
const cache = process.env.NARU_RELEASE_CACHE ?? lastingPath('naru-releases');

interface LockedPackage {
  readonly version?: string;
  readonly resolved?: string;
  readonly dev?: boolean;
  readonly link?: boolean;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

function lockOf(root: string): Map<string, LockedPackage> {
  return new Map(Object.entries(JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages));
}

/** A shallow clone or a source archive does not have the releases. */
export function isInHistory({ commit }: Release): boolean {
  return spawnSync('git', ['-C', projectRoot, 'cat-file', '-e', `${commit}^{commit}`]).status === 0;
}

/** Returns a directory with the sources of a release and its libraries. Tests share it, and must not change it. */
export function checkOutRelease({ version, commit }: Release): string {
  // The directory may link to the libraries of this checkout.
  const libraries = hash('sha256', JSON.stringify([projectRoot, ...lockOf(projectRoot)])).slice(0, 12);
  const root = join(cache, `${version}-${commit.slice(0, 12)}-${libraries}`);
  if (existsSync(root)) return root;
  mkdirSync(cache, { recursive: true });
  const draft = mkdtempSync(`${root}.`);
  try {
    const input = execFileSync('git', ['-C', projectRoot, 'archive', commit, ':!tests'], { maxBuffer: 2 ** 30 });
    execFileSync('tar', ['-C', draft, '-x'], { input });
    if (hasSameLibraries(draft)) linkLibraries(draft);
    else installLibraries(draft);
    renameSync(draft, root);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    // Another test may have finished first.
    if (!existsSync(root)) throw error;
  }
  return root;
}

/** Whether this checkout has the locked version of every library that the release loads or bundles. */
function hasSameLibraries(root: string): boolean {
  const [locked, installed] = [lockOf(root), lockOf(projectRoot)];
  const bundled = [...locked].flatMap(([path, { devDependencies = {} }]) =>
    path === '' ? [] : Object.keys(devDependencies).map((name) => `node_modules/${name}`),
  );
  return [...locked]
    .filter(([path, { dev }]) => path.includes('node_modules/') && (!dev || bundled.includes(path)))
    .every(([path, { version }]) => path.startsWith('node_modules/') && installed.get(path)?.version === version);
}

function linkLibraries(root: string): void {
  mkdirSync(join(root, 'node_modules/@naru'), { recursive: true });
  for (const name of readdirSync(join(projectRoot, 'node_modules')))
    if (name !== '.cache' && name !== '@naru')
      symlinkSync(join(projectRoot, 'node_modules', name), join(root, 'node_modules', name));
  for (const [path, { link, resolved }] of lockOf(root)) if (link) symlinkSync(`../../${resolved}`, join(root, path));
}

function installLibraries(root: string): void {
  // `npm ci` refuses the lock file of 0.1.0, which omits the packages of other platforms. `npm install` adds them, and
  // keeps the locked versions.
  execFileSync('npm', ['install', '--no-audit', '--no-fund'], { cwd: root });
}
