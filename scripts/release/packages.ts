import { readManifest, root } from '../package/manifest.ts';
import { run } from './run.ts';

/** The workspaces that are released as npm packages, besides `naru` itself. */
const services = ['client', 'streams', 'schema-registry', 'testing'];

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
  return ['naru', ...services.map((name) => `naru-${name}`)].map((name) => `${name}-${version}.tgz`);
}
