import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Release } from '../../../compatibility/releases.ts';
import { Unavailable } from '../../../harness/installed.ts';
import { debianSlim } from '../../hosts/image.ts';
import { repository } from '../manifests.ts';
import { cache, control, isKept, must, requirePrograms } from './cluster.ts';

/** The name that the manual uses. The nodes receive the image under this name, and pull nothing. */
const imageName = 'registry.example.com/naru';
const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
export const currentImage = `${imageName}:${version}`;

const target = `linux-${process.arch}`;

let isCurrentBuilt = isKept;

/** Returns the archive of the image of this checkout, which each run builds once. */
export async function currentArchive(): Promise<string> {
  const archive = join(cache, 'current.tar');
  if (!isCurrentBuilt || !existsSync(archive)) await build(repository, version, archive);
  isCurrentBuilt = true;
  return archive;
}

/** Returns the archive of the image that the scripts and the Containerfile of a release build. */
export async function releasedArchive({ version, commit }: Release): Promise<string> {
  const archive = join(cache, `${version}.tar`);
  if (existsSync(archive)) return archive;
  const checkout = join(cache, 'checkout');
  const install = `
    rm -rf "$1"
    git clone --quiet --no-checkout "$0" "$1"
    cd "$1"
    git checkout --quiet ${commit}
    npm ci --ignore-scripts --no-audit --no-fund`;
  await must('sh', ['-ec', install, repository, checkout]).catch((error: Error) => {
    throw new Unavailable(`${version} cannot be checked out and installed: ${error.message}`);
  });
  await build(checkout, version, archive);
  rmSync(checkout, { recursive: true });
  return archive;
}

/** Returns the folder of a release whose image has been built. */
export function unpacked({ version }: Release): string {
  return join(cache, `naru-${version}`);
}

async function build(checkout: string, version: string, archive: string): Promise<void> {
  await requirePrograms(['buildah']);
  const base = await debianSlim(console.log).catch((error: Error) => {
    throw new Unavailable(`there is no base image: ${error.message}`);
  });
  console.log(`building the image of ${version}`);
  const output = join(cache, 'release');
  const release = ['scripts/release/main.ts', '--target', target, '--output', output];
  await must(process.execPath, release, { cwd: checkout });
  if (checkout !== repository)
    await must('tar', ['-C', cache, '-xf', join(output, `naru-${version}-${target}.tar.gz`)]);
  const flags = ['--file', join(checkout, 'deploy/container/Containerfile'), `--build-arg=VERSION=${version}`];
  await control('build', base, `${imageName}:${version}`, archive, ...flags, output);
  rmSync(output, { recursive: true });
}
