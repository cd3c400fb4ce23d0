import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Files, Pod, Process } from '../kubelet.ts';
import { type Probe, repository } from '../manifests.ts';
import type { PodNetwork } from './network.ts';
import { writeSecret } from './secret-volume.ts';

const secretsPath = '/run/secrets/';
const containerScript = fileURLToPath(new URL('container.sh', import.meta.url));

/** The processes of one pod, started and stopped as its kubelet does. */
export class RunningPod {
  #pod: Pod;
  readonly #network: PodNetwork;
  readonly #namespace: string;
  readonly #folder: string;
  #process: ChildProcess | undefined;
  #address = '';

  /** `folder` is a new directory for the pod's volumes. */
  constructor(pod: Pod, network: PodNetwork, folder: string) {
    this.#pod = pod;
    this.#network = network;
    this.#namespace = network.add(pod.name);
    this.#folder = folder;
    for (const part of ['root', 'data', 'settings', 'secrets']) mkdirSync(join(folder, part), { recursive: true });
    this.update(pod);
    // The container must not outlive this process.
    process.setMaxListeners(process.getMaxListeners() + 1);
    process.once('exit', () => this.#process?.kill('SIGKILL'));
  }

  get pod(): Pod {
    return this.#pod;
  }

  /** Applies a new pod specification at the next start. The pod keeps its disk. */
  update(pod: Pod): void {
    this.#pod = pod;
    for (const [name, text] of Object.entries(pod.files['/etc/naru'] ?? {})) {
      writeFileSync(join(this.#folder, 'settings', name), text);
    }
    for (const [path, files] of Object.entries(pod.files)) {
      if (path.startsWith(secretsPath)) this.replaceSecret(path.slice(secretsPath.length), files);
    }
  }

  get address(): string {
    return this.#address;
  }

  /** The output of all containers of this pod. */
  get output(): string {
    return readFileSync(this.#log, 'utf8');
  }

  get hasEnded(): boolean {
    return this.#process !== undefined && (this.#process.exitCode !== null || this.#process.signalCode !== null);
  }

  /** Assigns a new address to the pod. `start` runs its container once all pods know the addresses. */
  renewAddress(): void {
    this.#address = this.#network.renew(this.#namespace);
  }

  /** Replaces the names that this pod can resolve, also while it runs. */
  writeHosts(text: string): void {
    writeFileSync(join(this.#folder, 'hosts'), text);
  }

  /** Replaces a mounted Secret, also while the pod runs. */
  replaceSecret(name: string, files: Files): void {
    writeSecret(join(this.#folder, 'secrets', name), files);
  }

  /** Starts the containers of the pod in sequence. `command` overrides the command of the last container. */
  start(command = this.pod.command): void {
    this.#run([...this.pod.before, { command, environment: this.pod.environment }]);
  }

  #run([first, ...others]: readonly Process[]): void {
    if (first === undefined) return;
    const inside = [containerScript, this.#folder, repository, ...first.command];
    const unshare = ['unshare', '--mount', '--pid', '--fork', '--kill-child', ...inside];
    // The log is a file, so that other processes of the container can also open it.
    const log = openSync(this.#log, 'a');
    this.#process = spawn('nsenter', [`--net=/run/netns/${this.#namespace}`, ...unshare], {
      env: { PATH: process.env.PATH, ...first.environment },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.#process.once('exit', (status) => {
      if (status === 0) this.#run(others);
    });
  }

  /** Replaces the disk of a stopped pod with an empty disk. */
  loseDisk(): void {
    rmSync(join(this.#folder, 'data'), { recursive: true });
    mkdirSync(join(this.#folder, 'data'));
  }

  /** Sends the request of a probe. Returns the HTTP status, or 0 if there is no response. */
  async probe(probe: Probe): Promise<number> {
    const { path, port } = probe.httpGet;
    const number = this.pod.container.ports.find(({ name }) => name === port)?.containerPort;
    const host = this.#address.includes(':') ? `[${this.#address}]` : this.#address;
    const url = `http://${host}:${number}${path}`;
    const curl = ['curl', '--silent', '--max-time', '5', '--output', '/dev/null', '--write-out', '%{http_code}', url];
    const { stdout } = await run('nsenter', [`--net=/run/netns/${this.#network.host}`, ...curl]);
    return Number(stdout);
  }

  /** Runs a command in the container as soon as the container is running. */
  async exec(command: readonly string[]): Promise<Finished> {
    while (!this.#isRunning()) await sleep(100);
    const setpriv = ['setpriv', '--reuid=10001', '--regid=10001', '--clear-groups', '--no-new-privs'];
    const target = ['--target', String(this.#firstProcess()), '--mount', '--pid', '--net', '--root', '--wd'];
    const environment = { ...this.pod.environment, PATH: '/opt/naru/bin:/opt/naru/node_modules/.bin:/usr/bin:/bin' };
    return run('nsenter', [...target, ...setpriv, ...command], environment);
  }

  /** Runs the preStop command and then sends SIGTERM. */
  async stop(): Promise<StopTimes> {
    const started = Date.now();
    await this.exec(this.pod.container.lifecycle.preStop.exec.command);
    const terminated = Date.now();
    await this.#end('SIGTERM');
    return { beforeStopMs: terminated - started, shutdownMs: Date.now() - terminated };
  }

  /** Sends SIGTERM, as the kubelet does to an init container. */
  terminate(): Promise<void> {
    return this.#end('SIGTERM');
  }

  /** Kills the container immediately, regardless of its state. */
  async kill(): Promise<void> {
    if (this.#process === undefined || this.hasEnded) return;
    const first = this.#firstProcess();
    await this.#end('SIGKILL', first ?? (this.#process.pid as number));
  }

  get #log(): string {
    return join(this.#folder, 'output');
  }

  async #end(signal: NodeJS.Signals, target = this.#firstProcess()): Promise<void> {
    if (target === undefined) throw this.#notRunning();
    const ended = once(this.#process as ChildProcess, 'exit');
    process.kill(target, signal);
    await ended;
  }

  /** Whether the pod's command has replaced the script that prepares its file system. */
  #isRunning(): boolean {
    if (this.#process === undefined || this.hasEnded) throw this.#notRunning();
    const first = this.#firstProcess();
    return first !== undefined && !readFileSync(`/proc/${first}/cmdline`, 'utf8').includes(containerScript);
  }

  #notRunning(): Error {
    return new Error(`${this.pod.name} does not run: ${this.output.slice(-500)}`);
  }

  /** Returns the process that has pid 1 in the container, which is the only child of `unshare`. */
  #firstProcess(): number | undefined {
    const parent = this.#process?.pid;
    const children = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8').trim();
    return children === '' ? undefined : Number(children);
  }
}

export interface StopTimes {
  readonly beforeStopMs: number;
  readonly shutdownMs: number;
}

export interface Finished {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = process.env): Promise<Finished> {
  return new Promise((resolve) => {
    execFile(command, args, { env, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      const status = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
      resolve({ status, stdout, stderr });
    });
  });
}
