import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { driverVersions } from '../../services/connect/src/connectors/driver-versions.ts';

export const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports: Readonly<Record<string, unknown>>;
  /** The subpaths that only other workspaces import. */
  readonly unpublishedExports?: readonly string[];
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, unknown>>;
}

/** The name of the repository's manifest while the published manifest replaces it. */
const asideName = 'package.json.aside';

export function readManifest(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
}

/** Subpath → source file. */
export function sourcesOf({ name, exports }: Manifest): Record<string, string> {
  return Object.fromEntries(
    Object.entries(exports).map(([subpath, target]) => {
      if (typeof target !== 'string' || !target.endsWith('.ts'))
        throw new Error(`${name}: ${subpath} is not a source file`);
      return [subpath, target];
    }),
  );
}

/** The entries of the published package. */
export function publishedSourcesOf(manifest: Manifest): Record<string, string> {
  const entries = Object.entries(sourcesOf(manifest));
  return Object.fromEntries(entries.filter(([subpath]) => !manifest.unpublishedExports?.includes(subpath)));
}

/** Leaves out the entry that only Naru's other packages import. */
export function publicSourcesOf(manifest: Manifest): Record<string, string> {
  const { './internal': _, ...sources } = publishedSourcesOf(manifest);
  return sources;
}

/** Whether the specifier names a package that users install with this one. Even a workspace is then not bundled. */
export function isInstalledWith({ dependencies, peerDependencies }: Manifest, specifier: string): boolean {
  // The drivers of connectors are peers, but no entry may depend on them.
  return Object.keys({ ...dependencies, ...peerDependencies })
    .filter((name) => !(name in driverVersions))
    .some((name) => `${specifier}/`.startsWith(`${name}/`));
}

/** `.` → index, `./opentelemetry` → opentelemetry. */
export function bundleName(subpath: string): string {
  return subpath === '.' ? 'index' : subpath.slice(2);
}

/**
 * Replaces the repository's manifest, whose `exports` are source files, with the manifest to publish. The two differ
 * only in the paths of the entries, and in the version of the SDK, which must be that of a package that builds on it.
 */
export function publishManifest(directory: string, subpaths: readonly string[]): void {
  const path = join(directory, 'package.json');
  if (existsSync(join(directory, asideName)))
    throw new Error(
      `${join(directory, asideName)} is left over from an interrupted 'npm pack': rename it to package.json first`,
    );
  const text = readFileSync(path, 'utf8');
  const entries = Object.fromEntries(subpaths.map((subpath) => [subpath, `./dist/${bundleName(subpath)}`]));
  const published = { ...JSON.parse(text), ...publishedEntries(entries) };
  if (published.peerDependencies?.['@naru/client']) published.peerDependencies['@naru/client'] = published.version;
  renameSync(path, join(directory, asideName));
  writeFileSync(path, `${JSON.stringify(published, null, 2)}\n`);
}

export function restoreManifest(directory: string): void {
  const aside = join(directory, asideName);
  if (existsSync(aside)) renameSync(aside, join(directory, 'package.json'));
}

/**
 * The fields of a manifest that describe its entries. `entries`: subpath → path of the bundle without its extension.
 *
 * With `module-sync`, a Node that can `require` ES modules loads the same module for `require` and `import`, so that
 * each class exists once. Others (Node before 20.19, jest) get CommonJS from `require`. `main`, `types` and
 * `typesVersions` are for TypeScript with `module` `commonjs`, which does not read `exports`.
 */
export function publishedEntries(entries: Readonly<Record<string, string>>): Record<string, unknown> {
  const { '.': main, ...others } = entries;
  const exports = Object.entries(entries).map(([subpath, path]) => [
    subpath,
    {
      require: { types: `${path}.d.cts`, 'module-sync': `${path}.js`, default: `${path}.cjs` },
      types: `${path}.d.ts`,
      default: `${path}.js`,
    },
  ]);
  const older = Object.entries(others).map(([subpath, path]) => [bundleName(subpath), [`${path}.d.ts`]]);
  return {
    main: `${main}.cjs`,
    types: `${main}.d.ts`,
    exports: Object.fromEntries(exports),
    ...(older.length > 0 ? { typesVersions: { '*': Object.fromEntries(older) } } : {}),
  };
}
