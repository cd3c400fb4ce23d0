import { readManifest, root } from '../package/manifest.ts';
import { run } from './run.ts';

/** The workspaces that are released as npm packages, besides `naru`. The SDK is first, because others need it. */
const services = ['client', 'streams', 'schema-registry', 'testing'];

export const packageNames: readonly string[] = [...services.map((name) => `@naru/${name}`), 'naru'];

/** The name that `npm pack` gives to the file of a package. */
export function packageFile(name: string, version: string): string {
  return `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
}

/** Writes the npm packages into the directory, and returns the names of their files. */
export function writePackages(directory: string): string[] {
  // One at a time: while npm packs a workspace, the other workspaces cannot import its sources.
  for (const selection of [[], ...services.map((name) => ['--workspace', `services/${name}`])])
    run(
      'npm',
      ['pack', ...selection, '--ignore-scripts=false', '--loglevel=error', '--pack-destination', directory],
      root,
    );
  const { version } = readManifest(root);
  return packageNames.map((name) => packageFile(name, version));
}
