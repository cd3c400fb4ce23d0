import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lastLine, run } from '../../harness/processes.ts';

/** What takes long to make is kept here for the next run, outside the project. */
export const cache = process.env.NARU_DEPLOY_CACHE ?? join(tmpdir(), 'naru-deploy');
const timeoutMs = 600_000;

/** What an image of Debian for virtual machines has, as far as the playbooks, the hosts and Node need it. */
const packages = ['systemd', 'systemd-sysv', 'dbus', 'openssh-server', 'python3', 'sudo', 'iproute2', 'libstdc++6'];

/**
 * $0 is the folder, $1 the packages, which come from where this machine gets its own. Unpacked in memory: thousands of
 * small files take a disk most of the time. With the namespaces everything ends that is mounted and started meanwhile.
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
 * The root directory of a Debian 12 host with the user `admin`, as on AWS. Throws with the reason if it cannot be
 * made.
 */
export async function debianImage(say: (line: string) => void): Promise<string> {
  const folder = join(cache, 'debian-12');
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  rmSync(`${folder}.copied`, { recursive: true, force: true });
  say('makes the root directory of a Debian host');
  const argv = ['--mount', '--pid', '--fork', '--mount-proc', '--kill-child', 'sh', '-c', build, folder];
  const { status, stdout, stderr } = await run('unshare', [...argv, packages.join(',')], { timeoutMs });
  if (status !== 0) throw new Error(`mmdebstrap: ${lastLine(stderr || stdout)}`);
  return folder;
}
