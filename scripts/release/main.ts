/**
 * `npm run release`: writes the archives that are installed on hosts. docs/operations/installation.md describes them.
 */
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readManifest, root } from '../package/manifest.ts';
import { sha256, writeArchive } from './archive.ts';
import { Contents } from './contents.ts';
import { ReleaseError } from './run.ts';
import { readSource, type Source } from './source.ts';
import { type Target, targets } from './target.ts';

const help = `Writes the archives of a release, and SHA256SUMS.

Usage: npm run release [-- flags]

  --target NAME   write only this archive; may be repeated: ${targets.map(({ name }) => name).join(', ')}
  --output DIR    the output directory; default: release
  --help

The archive 'linux' needs Node on the host; the other archives include Node.
`;

interface Flags {
  readonly output: string;
  readonly chosen: readonly Target[];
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
  for (const target of flags.chosen) {
    const name = `${folder}-${target.name}.tar.gz`;
    const directory = join(workshop, target.name);
    await contents.write(target, join(directory, folder));
    await writeArchive(join(workshop, name), directory, folder, source.time);
    rmSync(directory, { recursive: true });
    archives.push(name);
    console.log(`${name}  ${(statSync(join(workshop, name)).size / 1e6).toFixed(1)} MB`);
  }
  // The archives are moved last, so that a failed build leaves the previous release unchanged.
  for (const name of archives) renameSync(join(workshop, name), join(flags.output, name));
  await writeChecksums(flags.output, `${folder}-`);
  console.log(`written to ${flags.output}, with SHA256SUMS`);
}

function readFlags(): Flags | 'help' {
  const { values } = parseFlags();
  if (values.help) return 'help';
  const unknown = values.target.find((name) => !targets.some((target) => target.name === name));
  if (unknown !== undefined)
    throw new ReleaseError(
      `there is no target '${unknown}'; the targets are ${targets.map(({ name }) => name).join(', ')}`,
    );
  const chosen = values.target.length === 0 ? targets : targets.filter(({ name }) => values.target.includes(name));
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
async function writeChecksums(directory: string, prefix: string): Promise<void> {
  const archives = readdirSync(directory).filter((name) => name.startsWith(prefix) && name.endsWith('.tar.gz'));
  const lines = await Promise.all(
    archives.sort().map(async (name) => `${await sha256(join(directory, name))}  ${name}\n`),
  );
  writeFileSync(join(directory, 'SHA256SUMS'), lines.join(''));
}

try {
  await main();
} catch (error) {
  // The message of a system error, such as a full disk, already names the cause.
  if (!(error instanceof ReleaseError || (error instanceof Error && 'syscall' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
