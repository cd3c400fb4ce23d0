import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { ConnectError } from '../api/errors.ts';
import { driverVersions } from './driver-versions.ts';

const checkedManifests = new Set<string>();

/**
 * Imports the library of a connector, which Naru does not install. It is searched beside Naru first, and then from the
 * worker's working directory. `name` is a package or a subpath of a package.
 */
export async function loadDriver<Module>(name: string): Promise<Module> {
  const [packageName] = /^(?:@[^/]+\/)?[^/]+/.exec(name) ?? [name];
  // Node remembers that a package was missing until the process ends, so it must not look before the package exists.
  const isVisible = ({ resolve }: NodeJS.Require): boolean => {
    const manifests = (resolve.paths(name) ?? []).map((directory) => join(directory, packageName, 'package.json'));
    const manifest = manifests.find((path) => existsSync(path));
    if (manifest !== undefined) warnIfOld(packageName, manifest);
    return manifest !== undefined;
  };
  try {
    if (isVisible(createRequire(import.meta.url))) return (await import(name)) as Module;
  } catch (error) {
    // Unlike `require`, an import does not search NODE_PATH.
    if ((error as { code?: unknown }).code !== 'ERR_MODULE_NOT_FOUND') throw error;
  }
  const local = createRequire(join(process.cwd(), 'worker.js'));
  if (isVisible(local)) return (await import(pathToFileURL(local.resolve(name)).href)) as Module;
  throw new ConnectError(
    `the package ${packageName} is not installed: run "npm install ${packageName}" in ${process.cwd()}`,
  );
}

/** npm does not check the drivers of a release archive. An old one is still loaded, because it may work. */
function warnIfOld(name: string, manifest: string): void {
  const oldest = driverVersions[name];
  if (oldest === undefined || checkedManifests.has(manifest)) return;
  checkedManifests.add(manifest);
  const { version } = JSON.parse(readFileSync(manifest, 'utf8'));
  if (oldest.localeCompare(version, 'en', { numeric: true }) <= 0) return;
  process.emitWarning(
    `Connect needs ${name} ${oldest} or later, but ${manifest} has ${version}: run "npm install ${name}@latest"`,
  );
}
