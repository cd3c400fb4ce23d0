import { hash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { lastingPath } from '../../harness/guardian/run.ts';
import { lastLine, run } from '../../harness/processes.ts';

/** Slow build results are cached here, outside the project, for the next run. */
export const cache = process.env.NARU_DEPLOY_CACHE ?? lastingPath('naru-deploy');
const timeoutMs = 600_000;

/** The packages of a Debian cloud image that the playbooks, the hosts and Node.js require. */
const hostPackages = [
  'systemd',
  'systemd-sysv',
  'dbus',
  'openssh-server',
  'python3',
  'sudo',
  'iproute2',
  'libstdc++6',
  'e2fsprogs',
];

/**
 * $0 is the folder, followed by options of mmdebstrap. Packages come from this machine's package sources. The image is
 * unpacked in memory, because writing thousands of small files would dominate the time. All mounts and processes of the
 * build are removed with its namespaces.
 */
const build = `
  set -eu
  mkdir -p "$0.making"
  mount -t tmpfs naru "$0.making"
  export TMPDIR="$0.making"
  sources=/etc/apt/sources.list.d/debian.sources
  [ -f "$sources" ] || sources=/etc/apt/sources.list
  mmdebstrap --variant=essential "$@" bookworm "$0.making/root" "$sources" 2>&1
  cp -a "$0.making/root" "$0.copied"
  mv "$0.copied" "$0"`;

/**
 * Returns the root directory of a Debian 12 host with the user `admin`, as on AWS. Throws with the reason if the image
 * cannot be built.
 */
export function debianImage(say: (line: string) => void): Promise<string> {
  return debianRoot(`debian-12-${hash('sha256', hostPackages.join()).slice(0, 8)}`, say, [
    `--include=${hostPackages.join(',')}`,
    '--customize-hook=chroot "$1" useradd --create-home --shell /bin/bash --uid 1000 admin',
    '--customize-hook=echo "admin ALL=(ALL) NOPASSWD:ALL" > "$1/etc/sudoers.d/admin"',
  ]);
}

/** Returns a root directory with a subset of the packages of the container image `debian:12-slim`. */
export function debianSlim(say: (line: string) => void): Promise<string> {
  const omitted = ['doc', 'info', 'locale', 'man'].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`);
  return debianRoot('debian-12-slim', say, ['--include=passwd,libstdc++6', ...omitted]);
}

async function debianRoot(name: string, say: (line: string) => void, options: readonly string[]): Promise<string> {
  const folder = join(cache, name);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  rmSync(`${folder}.copied`, { recursive: true, force: true });
  say(`building the root directory of ${name}`);
  const argv = ['--mount', '--pid', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', build, folder];
  const { status, stdout, stderr } = await run('unshare', [...argv, ...options], { timeoutMs });
  if (status !== 0) throw new Error(`mmdebstrap: ${lastLine(stderr || stdout)}`);
  return folder;
}
