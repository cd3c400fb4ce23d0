/**
 * `npm run release`: writes the archives and the npm packages. docs/operations/installation.md describes them.
 */
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readManifest, root } from '../package/manifest.ts';
import { sha256, writeArchive } from './archive.ts';
import { Contents } from './contents.ts';
import { writePackages } from './packages.ts';
import { ReleaseError, runMain } from './run.ts';
import { readSource, type Source } from './source.ts';
import { targets } from './target.ts';

const targetNames = [...targets.map(({ name }) => name), 'npm'];

const help = `Writes the archives and the npm packages of a release, and SHA256SUMS.

Usage: npm run release [-- flags]

  --target NAME   write only this target; may be repeated: ${targetNames.join(', ')}
  --output DIR    the output directory; default: release
  --help

The archive 'linux' needs Node on the host; the other archives include Node.
The target 'npm' is the packages naru, @naru/client, @naru/streams, @naru/schema-registry and @naru/testing.
`;

interface Flags {
  readonly output: string;
  readonly chosen: readonly string[];
}

async function main(): Promise<void> {
  const flags = readFlags();
  if (flags === 'help') {
    process.stdout.write(help);
    return;
  }
  const { version } = readManifest(root);
  const source = readSource();
  console.log(`naru ${version}, commit ${source.commit}`);
  warnOfChanges(source);
  mkdirSync(flags.output, { recursive: true });
  const workshop = mkdtempSync(join(flags.output, '.build-'));
  process.once('exit', () => rmSync(workshop, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

  const folder = `naru-${version}`;
  const contents = new Contents(join(workshop, 'parts'), source);
  const archives: string[] = [];
  for (const target of targets.filter(({ name }) => flags.chosen.includes(name))) {
    const name = `${folder}-${target.name}.tar.gz`;
    const directory = join(workshop, target.name);
    await contents.write(target, join(directory, folder));
    await writeArchive(join(workshop, name), directory, folder, source.time);
    rmSync(directory, { recursive: true });
    archives.push(name);
  }
  if (flags.chosen.includes('npm')) archives.push(...writePackages(workshop));
  for (const name of archives) console.log(`${name}  ${(statSync(join(workshop, name)).size / 1e6).toFixed(1)} MB`);
  // The archives are moved last, so that a failed build leaves the previous release unchanged.
  for (const name of archives) renameSync(join(workshop, name), join(flags.output, name));
  await writeChecksums(flags.output, version);
  console.log(`written to ${flags.output}, with SHA256SUMS`);
}

function readFlags(): Flags | 'help' {
  const { values } = parseFlags();
  if (values.help) return 'help';
  const unknown = values.target.find((name) => !targetNames.includes(name));
  if (unknown !== undefined)
    throw new ReleaseError(`there is no target '${unknown}'; the targets are ${targetNames.join(', ')}`);
  const chosen = values.target.length === 0 ? targetNames : values.target;
  return { output: resolve(root, values.output), chosen };
}

function parseFlags() {
  try {
    return parseArgs({
      options: {
        target: { type: 'string', multiple: true, default: [] },
        output: { type: 'string', default: 'release' },
        help: { type: 'boolean', default: false },
      },
    });
  } catch (error) {
    throw new ReleaseError(`${(error as Error).message} (npm run release -- --help shows the flags)`);
  }
}

function warnOfChanges({ changed, commit }: Source): void {
  if (changed.length === 0) return;
  const shown = changed.slice(0, 5).join(', ') + (changed.length > 5 ? ', …' : '');
  console.warn(`not committed: ${shown}; the release is marked as ${commit}. Commit first to make it reproducible.`);
}

/** Covers all archives of this version, including archives from an earlier run. */
async function writeChecksums(directory: string, version: string): Promise<void> {
  const archives = readdirSync(directory).filter(
    (name) => (name.startsWith(`naru-${version}-`) && name.endsWith('.tar.gz')) || name.endsWith(`-${version}.tgz`),
  );
  const lines = await Promise.all(
    archives.sort().map(async (name) => `${await sha256(join(directory, name))}  ${name}\n`),
  );
  writeFileSync(join(directory, 'SHA256SUMS'), lines.join(''));
}

await runMain(main);
