import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';

export interface PeerOptions {
  /** Creates the error for a package that is not installed. */
  missing(message: string): Error;
  /** Receives the path of the package.json before the package is loaded. */
  onFound?(packageName: string, manifest: string): void;
}

/**
 * Imports an optional peer, which Naru does not install. It is searched beside Naru first, and then from the working
 * directory. `name` is a package or a subpath of a package.
 */
export async function importPeer<Module>(name: string, options: PeerOptions): Promise<Module> {
  const [packageName] = /^(?:@[^/]+\/)?[^/]+/.exec(name) ?? [name];
  // Node remembers that a package was missing until the process ends, so it must not look before the package exists.
  const isVisible = ({ resolve }: NodeJS.Require): boolean => {
    const manifests = (resolve.paths(name) ?? []).map((directory) => join(directory, packageName, 'package.json'));
    const manifest = manifests.find((path) => existsSync(path));
    if (manifest !== undefined) options.onFound?.(packageName, manifest);
    return manifest !== undefined;
  };
  try {
    if (isVisible(createRequire(import.meta.url))) return (await import(name)) as Module;
  } catch (error) {
    // Unlike `require`, an import does not search NODE_PATH.
    if ((error as { code?: unknown }).code !== 'ERR_MODULE_NOT_FOUND') throw error;
  }
  const local = createRequire(join(process.cwd(), 'index.js'));
  if (isVisible(local)) return (await import(pathToFileURL(local.resolve(name)).href)) as Module;
  throw options.missing(
    `the package ${packageName} is not installed: run "npm install ${packageName}" in ${process.cwd()}`,
  );
}
