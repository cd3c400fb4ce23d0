import { readFileSync } from 'node:fs';
import { type Output, Program, run } from '../../harness/processes.ts';

/** The fields of `podman image inspect` that determine how a container runs. */
export interface Image {
  readonly Config: {
    readonly User: string;
    readonly Env: readonly string[];
    readonly Entrypoint: readonly string[];
    readonly Cmd: readonly string[];
    readonly WorkingDir: string;
  };
  readonly Healthcheck: { readonly Test: readonly string[] };
}

export interface ContainerOptions {
  readonly name: string;
  readonly image: Image;
  /** A writable copy of the image's file system. */
  readonly root: string;
  readonly networkNamespace: string;
  readonly isReadOnly: boolean;
  /** `DIRECTORY:TARGET` of each volume. */
  readonly volumes: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly command: readonly string[] | undefined;
}

/** $0 is the root, $1 the host name, $2 ro or rw, $3 the volumes. A new volume is a copy of its target. */
const prepare = `
  set -eu
  mount --bind "$0" "$0"
  hostname "$1"
  for volume in $3; do
    [ -d "\${volume%:*}" ] || cp -a "$0\${volume#*:}" "\${volume%:*}"
    mount --bind "\${volume%:*}" "$0\${volume#*:}"
  done
  mount -t proc proc "$0/proc"
  mount -t tmpfs -o mode=755 dev "$0/dev"
  for device in null urandom; do
    touch "$0/dev/$device"
    mount --bind "/dev/$device" "$0/dev/$device"
  done
  mount -o "remount,bind,$2" "$0"
  shift 3
  exec chroot "$0" "$@"`;

/**
 * Runs the file system of an image in its own namespaces, with the image's user, entry point and variables. Unlike a
 * container runtime, this needs no cgroups, which many CI machines do not provide.
 */
export class Container {
  readonly program: Program;
  readonly #image: Image;
  /** The command prefix that drops all privileges and sets the environment. */
  readonly #asUser: readonly string[];

  constructor({ name, image, root, networkNamespace, isReadOnly, volumes, environment, command }: ContainerOptions) {
    const { User, Env, Entrypoint, Cmd, WorkingDir } = image.Config;
    const [user, group] = User.split(':');
    this.#image = image;
    this.#asUser = [
      ...['setpriv', `--reuid=${user}`, `--regid=${group}`, '--clear-groups', '--no-new-privs', '--bounding-set=-all'],
      ...['--pdeathsig=KILL', 'env', '--ignore-environment', `--chdir=${WorkingDir}`, `HOME=${WorkingDir}`, ...Env],
      ...Object.entries(environment).map((pair) => pair.join('=')),
    ];
    this.program = new Program('setpriv', [
      ...['--pdeathsig=KILL', 'nsenter', `--net=/run/netns/${networkNamespace}`],
      ...['unshare', '--mount', '--uts', '--pid', '--kill-child'],
      ...['sh', '-c', prepare, root, name, isReadOnly ? 'ro' : 'rw', volumes.join(' ')],
      ...[...this.#asUser, ...Entrypoint, ...(command ?? Cmd)],
    ]);
  }

  /** Waits until the first process has entered the image's file system, or has exited. */
  async entered(): Promise<void> {
    const hasEntered = (): boolean => /NoNewPrivs:\s+1/.test(this.#status) && !/Uid:\s+0\s/.test(this.#status);
    await this.program.waitUntilReady('the container', () => hasEntered() || !this.program.isRunning, 60_000, 10);
  }

  exec(argv: readonly string[]): Promise<Output> {
    const namespaces = [`--target=${this.#pid}`, '--mount', '--uts', '--net', '--pid', '--root', '--wd'];
    return run('nsenter', [...namespaces, ...this.#asUser, ...argv], { timeoutMs: 180_000 });
  }

  async isHealthy(): Promise<boolean> {
    return (await this.exec(this.#image.Healthcheck.Test.slice(1))).status === 0;
  }

  /** Resolves with the exit status, which is null if the container had to be killed after the grace period. */
  stop(graceMs: number): Promise<number | null> {
    const pid = this.#pid;
    if (pid !== undefined) process.kill(pid, 'SIGTERM');
    return this.program.closeInput(graceMs);
  }

  get #pid(): number | undefined {
    const { pid } = this.program.child;
    return (this.program.isRunning && Number(readProc(`${pid}/task/${pid}/children`))) || undefined;
  }

  get #status(): string {
    return readProc(`${this.#pid}/status`);
  }
}

/** Returns '' if the process has exited. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}
