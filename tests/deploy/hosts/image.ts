import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lastLine, run } from '../../harness/processes.ts';

/** Slow build results are cached here, outside the project, for the next run. */
export const cache = process.env.NARU_DEPLOY_CACHE ?? join(tmpdir(), 'naru-deploy');
const timeoutMs = 600_000;

/** The packages of a Debian cloud image that the playbooks, the hosts and Node.js require. */
const packages = ['systemd', 'systemd-sysv', 'dbus', 'openssh-server', 'python3', 'sudo', 'iproute2', 'libstdc++6'];

/**
 * $0 is the folder, and $1 lists the packages, which are installed from this machine's package sources. The image is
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
  mmdebstrap --variant=essential --include="$1" \\
    --customize-hook='chroot "$1" useradd --create-home --shell /bin/bash --uid 1000 admin' \\
    --customize-hook='echo "admin ALL=(ALL) NOPASSWD:ALL" > "$1/etc/sudoers.d/admin"' \\
    bookworm "$0.making/root" "$sources" 2>&1
  cp -a "$0.making/root" "$0.copied"
  mv "$0.copied" "$0"`;

/**
 * Returns the root directory of a Debian 12 host with the user `admin`, as on AWS. Throws with the reason if the image
 * cannot be built.
 */
export async function debianImage(say: (line: string) => void): Promise<string> {
  const folder = join(cache, 'debian-12');
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  rmSync(`${folder}.copied`, { recursive: true, force: true });
  say('building the root directory of a Debian host');
  const argv = ['--mount', '--pid', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', build, folder];
  const { status, stdout, stderr } = await run('unshare', [...argv, packages.join(',')], { timeoutMs });
  if (status !== 0) throw new Error(`mmdebstrap: ${lastLine(stderr || stdout)}`);
  return folder;
}
