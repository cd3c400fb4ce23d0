import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastLine, type Output } from '../../harness/processes.ts';
import { controlAddress, type Running, type World } from './world.ts';

const starter = join(import.meta.dirname, 'start-host.sh');

/** What all hosts of a run share. */
export interface Site {
  readonly world: World;
  /** Root directory of a fresh host. */
  readonly image: string;
  /** The private key that opens them, made for this run. */
  readonly key: string;
  /** Number of hosts; they know one another by name. */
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
  // Clients and Ansible outside of the hosts find them by the same names.
  await world.must('mount', '--bind', hosts, '/etc/hosts');
  await world.must('mkdir', join(world.folder, 'machines'));
  // In memory, and gone with the world.
  await world.must('mount', '-t', 'tmpfs', 'naru', join(world.folder, 'machines'));
  return site;
}

function addressOf(number: number): string {
  return `10.73.0.${10 + number}`;
}

function nameOf(number: number): string {
  return `naru-${number}.test`;
}

/** Options of ssh for hosts that exist for minutes. */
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

/** A Debian host with systemd and sshd, as a cloud would give it. */
export class Host {
  readonly name: string;
  readonly address: string;
  readonly #site: Site;
  readonly #folder: string;
  #machine: Running | undefined;

  constructor(site: Site, number: number) {
    this.#site = site;
    this.name = nameOf(number);
    this.address = addressOf(number);
    this.#folder = join(site.world.folder, 'machines', this.name);
  }

  /** Resolves when it accepts logins and systemd has started everything. Throws if that takes too long. */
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

  /** Turns it off without warning. Its files are kept. */
  async powerOff(): Promise<void> {
    // Its first process, with which all others end. Those of the host outlive systemd-nspawn.
    await this.#site.world.must('sh', '-c', 'pkill -KILL --parent "$(cat "$0/pid")"', this.#folder);
    await this.#machine?.stop();
    // Kept connections, also those of Ansible, which uses the name.
    for (const host of [this.address, this.name])
      await this.#site.world.run(['ssh', ...sshOptions(this.#site), '-O', 'exit', `admin@${host}`]);
  }

  /** A new machine with the old name and address, which has nothing but Debian. */
  async replace(): Promise<void> {
    await this.powerOff();
    await this.#site.world.must('umount', join(this.#folder, 'root'));
    await this.#site.world.must('rm', '-rf', this.#folder);
    await this.start();
  }

  /** Drops all packets from and to this host; connections stay open until they time out. */
  async cutOff(): Promise<void> {
    await this.#site.world.must('ip', 'link', 'set', this.name, 'down');
  }

  async reconnect(): Promise<void> {
    await this.#site.world.must('ip', 'link', 'set', this.name, 'up');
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
