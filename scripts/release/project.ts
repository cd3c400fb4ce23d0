import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundledPackages } from '../package/bundle.ts';
import { root } from '../package/manifest.ts';
import { ReleaseError } from './run.ts';
import type { Processor } from './target.ts';

/** An entry of package-lock.json. */
interface Locked {
  readonly version?: string;
  readonly link?: boolean;
  readonly dev?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly os?: readonly string[];
  readonly cpu?: readonly string[];
  readonly libc?: readonly string[];
}

/** An optional peer of the npm package. Archives include it, so that a restore onto new hosts needs no npm registry. */
const s3Library = '@aws-sdk/client-s3';

/**
 * Writes a package.json and a package-lock.json with only the production dependencies, in the versions that the
 * repository pins. With `processors`, the files list only the native modules for Linux with glibc on those processors.
 * npm cannot install from such a lock file.
 */
export function writeProject(directory: string, processors?: readonly Processor[]): void {
  const { version, license, dependencies, optionalDependencies } = readJson(join(root, 'package.json'));
  // The bundled packages belong in the bill of materials, but not in `node_modules`.
  const bundled = Object.fromEntries(bundledPackages.map((name) => [name, lockedVersion(name)]));
  const manifest = {
    name: 'naru',
    version,
    license,
    dependencies: { ...(dependencies as object), ...bundled, [s3Library]: lockedVersion(s3Library) },
    optionalDependencies,
  };
  const production = Object.entries(withProduction(lockedPackages(), s3Library)).filter(
    ([path, entry]) =>
      path.startsWith('node_modules/') &&
      !entry.link &&
      !entry.dev &&
      (processors === undefined || runsOn(entry, processors)),
  );
  const packages = { '': manifest, ...Object.fromEntries(production) };
  mkdirSync(directory, { recursive: true });
  writeJson(join(directory, 'package.json'), manifest);
  writeJson(join(directory, 'package-lock.json'), {
    name: 'naru',
    version,
    lockfileVersion: 3,
    requires: true,
    packages,
  });
}

/** Returns the lock file's entries with `name` and everything that it needs marked as production dependencies. */
function withProduction(locked: Readonly<Record<string, Locked>>, name: string): Record<string, Locked> {
  const result = { ...locked };
  const paths = new Set([`node_modules/${name}`]);
  for (const path of paths) {
    result[path] = { ...locked[path], dev: false };
    for (const needed of Object.keys(locked[path]?.dependencies ?? {})) {
      const nested = `${path}/node_modules/${needed}`;
      paths.add(nested in locked ? nested : `node_modules/${needed}`);
    }
  }
  return result;
}

function runsOn({ os, cpu, libc }: Locked, processors: readonly Processor[]): boolean {
  return (
    (os?.includes('linux') ?? true) &&
    (cpu === undefined || processors.some((processor) => cpu.includes(processor))) &&
    (libc?.includes('glibc') ?? true)
  );
}

/** The version of a package that the repository pins. */
export function lockedVersion(name: string): string {
  const version = lockedPackages()[`node_modules/${name}`]?.version;
  if (version === undefined) throw new ReleaseError(`package-lock.json has no ${name}: run 'npm install' first`);
  return version;
}

function lockedPackages(): Record<string, Locked> {
  return readJson(join(root, 'package-lock.json')).packages as Record<string, Locked>;
}

export function readJson(path: string): Record<string, unknown> {
  return JSON.parse(readFileSync(path, 'utf8'));
}

export function writeJson(path: string, value: unknown): void {
  writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
}
