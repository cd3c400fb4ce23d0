/** `npm run release:publish`: uploads what `npm run release:finish` or the release workflow has packed. */
import { join } from 'node:path';
import { readManifest, root } from '../package/manifest.ts';
import { stateOf } from './notes.ts';
import { publishImage, publishPackages } from './registries.ts';
import { ReleaseError, runMain } from './run.ts';
import { git } from './source.ts';

const help = `Usage: npm run release:publish

Publishes the npm packages and the container image of release/. A step is skipped unless all its variables are set:

  packages   NPM_REGISTRY, NPM_PACKAGES, NPM_TOKEN
  image      IMAGE_NAME, IMAGE_USER, IMAGE_TOKEN

CONTRIBUTING.md describes the variables. Repeat the command to continue after a failure.`;

/** Returns the values of the variables. If one is not set, says that the step is skipped. */
function settingsOf<const Name extends string>(step: string, names: readonly Name[]): Record<Name, string> | undefined {
  const missing = names.filter((name) => !process.env[name]?.trim());
  if (missing.length === 0)
    return Object.fromEntries(names.map((name) => [name, process.env[name]?.trim()])) as Record<Name, string>;
  // The prefix makes the line an annotation of the workflow's run.
  const prefix = process.env.GITHUB_ACTIONS === 'true' ? '::warning::' : '';
  console.log(`${prefix}Skipped publishing ${step}: set ${missing.join(', ')} as CONTRIBUTING.md describes`);
  return undefined;
}

function main(): void {
  const [argument] = process.argv.slice(2);
  if (argument === '--help') return void process.stdout.write(`${help}\n`);
  if (argument !== undefined) throw new ReleaseError(`unknown argument '${argument}'\n\n${help}`);
  const { version } = readManifest(root);
  if (stateOf(version) !== 'released' || git(['tag', '--list', `v${version}`, '--points-at', 'HEAD']) === '')
    throw new ReleaseError(`this commit is not the release ${version}: run npm run release:finish first`);
  const release = { folder: join(root, 'release'), version };
  const npm = settingsOf('the npm packages', ['NPM_REGISTRY', 'NPM_PACKAGES', 'NPM_TOKEN']);
  if (npm !== undefined) publishPackages(release, npm.NPM_PACKAGES.split(/[\s,]+/), npm.NPM_REGISTRY, npm.NPM_TOKEN);
  const image = settingsOf('the container image', ['IMAGE_NAME', 'IMAGE_USER', 'IMAGE_TOKEN']);
  if (image !== undefined) publishImage(release, image.IMAGE_NAME, image.IMAGE_USER, image.IMAGE_TOKEN);
}

await runMain(main);
