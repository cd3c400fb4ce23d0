import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeTree } from '../../harness/guardian/remove-tree.ts';
import { lastLine, type Output, run } from '../../harness/processes.ts';
import type { Image } from './container.ts';

const timeoutMs = 300_000;
/** Podman's default limits exceed the hard limits of many CI machines, which often delegate no cgroups either. */
const runFlags = ['--pull=never', '--cgroups=disabled', '--ulimit=nofile=8192', '--ulimit=nproc=4096'];
/** crun rejects a host with both versions of cgroups, even if it uses neither. Only the command sees this change. */
const withOneCgroupVersion = ['--mount', 'sh', '-c', 'umount /sys/fs/cgroup/unified 2> /dev/null; exec "$@"', '-'];

/** Podman and Buildah with a temporary store, so that the machine's images and containers remain untouched. */
export class Engine implements Disposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'naru-oci-'));
  readonly #store = ['--root', join(this.folder, 'store'), '--runroot', join(this.folder, 'run')];
  readonly #flags = [
    ...this.#store,
    `--tmpdir=${this.folder}/tmp`,
    '--cgroup-manager=cgroupfs',
    '--events-backend=none',
  ];

  /** Runs an image without a network, until its command exits. */
  runOnce(image: string, ...command: readonly string[]): Promise<Output> {
    const argv = [...this.#flags, 'run', '--rm', ...runFlags, '--network=none', image, ...command];
    return run('unshare', [...withOneCgroupVersion, 'podman', ...argv], { timeoutMs });
  }

  /** Returns the standard output. Throws if the command fails. */
  async podman(...argv: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await run('podman', [...this.#flags, ...argv], { timeoutMs });
    if (status !== 0) throw new Error(`podman ${argv[0]}: ${lastLine(stderr || stdout)}`);
    return stdout.trim();
  }

  async importRoot(directory: string, name: string): Promise<void> {
    const archive = join(this.folder, 'root.tar');
    await run('tar', ['-C', directory, '-cf', archive, '.'], { timeoutMs });
    await this.podman('import', '--quiet', archive, name);
  }

  /** Mounts a new writable copy of an image. */
  async mount(name: string): Promise<{ readonly root: string; readonly image: Image }> {
    const root = await this.podman('mount', await this.podman('create', '--pull=never', '--network=none', name));
    return { root, image: JSON.parse(await this.podman('image', 'inspect', name))[0] };
  }

  /** Builds without a network. The isolation by chroot needs no container runtime. */
  build(argv: readonly string[]): Promise<Output> {
    const flags = [
      '--isolation=chroot',
      '--format=docker',
      '--pull-never',
      '--ulimit=nofile=8192',
      '--ulimit=nproc=4096',
    ];
    return run('unshare', ['--net', 'buildah', ...this.#store, 'build', ...flags, ...argv], { timeoutMs });
  }

  [Symbol.dispose](): void {
    spawnSync('podman', [...this.#flags, 'rm', '--all', '--force', '--time=0']);
    removeTree(this.folder);
  }
}
