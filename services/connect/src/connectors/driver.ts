import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { ConnectError } from '../api/errors.ts';

/**
 * Imports the library of a connector, which Naru does not install. It is searched beside Naru first, and then from the
 * worker's working directory. `name` is a package or a subpath of a package.
 */
export async function loadDriver<Module>(name: string): Promise<Module> {
  try {
    return (await import(name)) as Module;
  } catch (error) {
    if ((error as { code?: unknown }).code !== 'ERR_MODULE_NOT_FOUND') throw error;
  }
  let path: string;
  try {
    path = createRequire(join(process.cwd(), 'worker.js')).resolve(name);
  } catch (cause) {
    const [packageName] = /^(?:@[^/]+\/)?[^/]+/.exec(name) ?? [name];
    const fix = `run "npm install ${packageName}" in the worker's working directory`;
    throw new ConnectError(`the package ${packageName} is not installed: ${fix}`, { cause });
  }
  return (await import(pathToFileURL(path).href)) as Module;
}
