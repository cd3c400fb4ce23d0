import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastLine, type Output } from '../../harness/processes.ts';
import { controlAddress, type Running, type World } from './world.ts';

const starter = join(import.meta.dirname, 'start-host.sh');

/** The programs that this machine needs to run hosts. */
export const hostTools = ['systemd-nspawn', 'mmdebstrap', 'ssh'];

/** The environment that all hosts of a run share. */
export interface Site {
  readonly world: World;
  /** Root directory of a fresh host. */
  readonly image: string;
  /** The private SSH key for the hosts, which is generated for this run. */
  readonly key: string;
  /** The number of hosts. The hosts can resolve each other's names. */
  readonly size: number;
}

/** Creates the key. */
export async function openSite(world: World, image: string, size: number): Promise<Site> {
  const key = join(world.folder, 'key');
  await world.must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key);
  const site = { world, image, key, size };
  const names = Array.from({ length: size }, (_, index) => `${addressOf(index + 1)} ${nameOf(index + 1)}`);
  const hosts = join(world.folder, 'hosts');
  writeFileSync(hosts, ['127.0.0.1 localhost', ...names, ''].join('\n'));
  // Clients and Ansible, which run outside the hosts, resolve the same names.
  await world.must('mount', '--bind', hosts, '/etc/hosts');
  await world.must('mkdir', join(world.folder, 'machines'));
  // The hosts' files are kept in memory and disappear with the namespaces.
  await world.must('mount', '-t', 'tmpfs', 'naru', join(world.folder, 'machines'));
  return site;
}

export function addressOf(number: number): string {
  return `10.73.0.${10 + number}`;
}

/** The names in the manual's inventory. They resolve to these hosts only inside the namespaces of the test. */
function nameOf(number: number): string {
  return `naru-${number}.example.com`;
}

/** The ssh options for short-lived hosts. */
export function sshOptions({ world, key }: Site): string[] {
  const options = {
    IdentityFile: key,
    IdentitiesOnly: 'yes',
    StrictHostKeyChecking: 'no',
    UserKnownHostsFile: '/dev/null',
    LogLevel: 'ERROR',
    ConnectTimeout: '2',
    ControlMaster: 'auto',
    ControlPersist: '600',
    ControlPath: join(world.folder, '%C'),
  };
  return Object.entries(options).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}

/** A Debian host with systemd and sshd, similar to a cloud instance. */
export class Host {
  readonly name: string;
  readonly address: string;
  readonly #site: Site;
  readonly #folder: string;
  /** The host's network interface on the bridge, as start-host.sh names it. */
  readonly #link: string;
  #machine: Running | undefined;

  constructor(site: Site, number: number) {
    this.#site = site;
    this.name = nameOf(number);
    this.address = addressOf(number);
    this.#link = this.name.replace(/\..*/, '');
    this.#folder = join(site.world.folder, 'machines', this.name);
  }

  /** Resolves when the host accepts SSH connections and systemd has started all units. Throws after a timeout. */
  async start(): Promise<void> {
    const { world, image, key } = this.#site;
    await world.must('mkdir', '-p', this.#folder);
    await world.must('cp', join(world.folder, 'hosts'), this.#folder);
    await world.must('cp', `${key}.pub`, join(this.#folder, 'authorized_keys'));
    const argv = [starter, image, this.#folder, this.name, this.address, controlAddress];
    this.#machine = world.start([...argv, ...world.controlGroup(this.name)]);
    const { status, stdout, stderr } = await this.ssh('systemctl is-system-running --wait');
    if (status !== 0) throw new Error(`${this.name} does not start: ${lastLine(stdout || stderr)}`);
  }

  /** Powers the host off without warning. Its files are kept. */
  async powerOff(): Promise<void> {
    // Killing the host's init process terminates all its other processes. They would survive if only systemd-nspawn
    // were killed.
    await this.#site.world.must('sh', '-c', 'pkill -KILL --parent "$(cat "$0/pid")"', this.#folder);
    await this.#machine?.stop();
    // Close persistent SSH connections, including those of Ansible, which connects by name.
    for (const host of [this.address, this.name])
      await this.#site.world.run(['ssh', ...sshOptions(this.#site), '-O', 'exit', `admin@${host}`]);
  }

  /** Replaces the host with a fresh Debian installation that has the same name and address. */
  async replace(): Promise<void> {
    await this.powerOff();
    await this.#site.world.must('umount', join(this.#folder, 'root'));
    await this.#site.world.must('rm', '-rf', this.#folder);
    await this.start();
  }

  /** Drops all packets from and to this host; connections stay open until they time out. */
  async cutOff(): Promise<void> {
    await this.#site.world.must('ip', 'link', 'set', this.#link, 'down');
  }

  async reconnect(): Promise<void> {
    await this.#site.world.must('ip', 'link', 'set', this.#link, 'up');
  }

  /** Like `ssh`, but throws if the command fails. Returns its standard output. */
  async must(command: string): Promise<string> {
    const { status, stdout, stderr } = await this.ssh(`set -e; ${command}`, 180_000);
    if (status !== 0) throw new Error(`${this.name}: ${command}: ${lastLine(stderr || stdout)}`);
    return stdout;
  }

  /** Runs a shell command as root. */
  ssh(command: string, timeoutMs = 60_000): Promise<Output> {
    const options = [...sshOptions(this.#site), '-o', 'ConnectionAttempts=30'];
    return this.#site.world.run(['ssh', ...options, `admin@${this.address}`, `sudo sh -c ${quoted(command)}`], {
      timeoutMs,
    });
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
