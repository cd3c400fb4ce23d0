import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Release, releases } from '../../compatibility/releases.ts';
import { lastLine, run } from '../../harness/processes.ts';
import { cache } from './image.ts';

const project = join(import.meta.dirname, '..', '..', '..');
const timeoutMs = 900_000;

/** The release from which a rolling upgrade is promised. */
export const earlier = releases['0.9.1'];
/** The newest release whose upgrade needs a stop of the whole cluster. */
export const outdated = releases['0.8.0'];

/** $0 is the checkout of the project, $1 the commit, $2 a folder for its clone, $3 the processor, $4 the archive. */
const packEarlier = `
  set -eu
  rm -rf "$2"
  git clone --quiet --no-checkout "$0" "$2"
  cd "$2"
  git checkout --quiet "$1"
  npm install --no-save --no-audit --no-fund --loglevel=error
  node_modules/.bin/node scripts/release/main.ts --target "linux-$3" --output packed
  mv "packed/$(basename "$4")" "$4"
  rm -rf "$2"`;

/** A folder with the current release and, if requested and available, an earlier one. */
export interface Releases {
  readonly folder: string;
  readonly version: string;
  /** The reason why the requested earlier release is not available. */
  readonly earlierUnavailable: string | undefined;
}

/** Builds the archives. Throws if the current release cannot be built. */
export async function buildReleases(wanted?: Release): Promise<Releases> {
  const folder = join(cache, 'releases');
  mkdirSync(folder, { recursive: true });
  const { version } = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8')) as { version: string };
  const argv = ['scripts/release/main.ts', '--target', `linux-${process.arch}`, '--output', folder];
  if (!process.env.NARU_DEPLOY_KEEP_RELEASE || !existsSync(archiveOf(folder, version))) {
    const built = await run(process.execPath, argv, { cwd: project, timeoutMs });
    if (built.status !== 0) throw new Error(`npm run release: ${lastLine(built.stderr || built.stdout)}`);
  }
  const earlierUnavailable = wanted && (await buildEarlier(folder, wanted));
  writeFileSync(join(folder, 'SHA256SUMS'), checksums(folder));
  return { folder, version, earlierUnavailable };
}

async function buildEarlier(folder: string, { version, commit }: Release): Promise<string | undefined> {
  const archive = archiveOf(folder, version);
  if (existsSync(archive)) return undefined;
  const argv = ['-c', packEarlier, project, commit, join(folder, 'clone'), process.arch, archive];
  const { status, stdout, stderr } = await run('sh', argv, { timeoutMs });
  return status === 0 ? undefined : lastLine(stderr || stdout);
}

/** Returns the folder with the files of an earlier release. */
export async function unpackRelease({ folder }: Releases, { version }: Release): Promise<string> {
  const { status, stderr } = await run('tar', ['-C', cache, '-xf', archiveOf(folder, version)], { timeoutMs });
  if (status !== 0) throw new Error(`tar: ${lastLine(stderr)}`);
  return join(cache, `naru-${version}`);
}

function archiveOf(folder: string, version: string): string {
  return join(folder, `naru-${version}-linux-${process.arch}.tar.gz`);
}

function checksums(folder: string): string {
  const archives = readdirSync(folder).filter((name) => name.endsWith('.tar.gz'));
  const sum = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(folder, name)))
      .digest('hex');
  return archives.map((name) => `${sum(name)}  ${name}\n`).join('');
}
