import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../../harness/ports.ts';
import { run } from '../../../harness/processes.ts';
import { ApiClient } from './api-client.ts';

const startLimitMs = 120_000;

/** Kubernetes' controllers that the manifests rely on. */
const controllers = [
  'statefulset-controller',
  'disruption-controller',
  'serviceaccount-controller',
  'persistentvolume-binder-controller',
  'persistentvolumeclaim-protection-controller',
  'garbage-collector-controller',
  'namespace-controller',
];

export interface KubectlResult {
  readonly status: number;
  readonly output: string;
}

/** etcd, the API server, the controllers and the scheduler of Kubernetes as processes on the loopback interface. */
export class ControlPlane {
  readonly api: ApiClient;
  readonly #folder = mkdtempSync(join(tmpdir(), 'naru-kubernetes-'));
  readonly #program: string;
  readonly #port: number;
  readonly #processes: ChildProcess[] = [];

  private constructor(program: string, port: number, token: string) {
    this.#program = program;
    this.#port = port;
    this.api = new ApiClient(port, token);
    writeFileSync(join(this.#folder, 'tokens.csv'), `${token},admin,1,"system:masters"\n`);
    const { privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
      publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
    });
    writeFileSync(join(this.#folder, 'accounts.key'), privateKey);
    writeFileSync(this.#kubeconfig, kubeconfigOf(port, token));
  }

  /** Resolves when the API server is ready. */
  static async start(program: string): Promise<ControlPlane> {
    const [store, peers, port] = [await freePort(), await freePort(), await freePort()];
    const plane = new ControlPlane(program, port, randomBytes(16).toString('hex'));
    process.once('exit', () => plane.#kill());
    try {
      plane.#startStore(store, peers);
      plane.#startServer(store);
      await plane.#ready();
    } catch (error) {
      await plane.stop();
      throw error;
    }
    return plane;
  }

  /** Starts the controllers and the scheduler, which create and schedule pods. */
  startControllers(): void {
    const common = ['--kubeconfig', this.#kubeconfig, '--leader-elect=false', '--secure-port=0'];
    this.#run('kube-controller-manager', this.#program, [...common, `--controllers=${controllers.join()}`]);
    this.#run('kube-scheduler', this.#program, common);
  }

  async kubectl(args: readonly string[], input = ''): Promise<KubectlResult> {
    const all = ['--kubeconfig', this.#kubeconfig, ...args];
    const { status, stdout, stderr } = await run('kubectl', all, { input, timeoutMs: 600_000 });
    return { status: status === 0 ? 0 : 1, output: `${stdout}${stderr}`.trim() };
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    const ended = Promise.all(running.map((child) => once(child, 'exit')));
    this.#kill();
    await ended;
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #kill(): void {
    for (const child of this.#processes) child.kill('SIGKILL');
  }

  get #kubeconfig(): string {
    return join(this.#folder, 'kubeconfig');
  }

  #startStore(port: number, peers: number): void {
    const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peers}`];
    const clients = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const others = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    const own = ['--data-dir', join(this.#folder, 'etcd'), '--initial-cluster', `default=${peer}`];
    this.#run('etcd', 'etcd', [...own, ...clients, ...others]);
  }

  #startServer(store: number): void {
    const key = join(this.#folder, 'accounts.key');
    const options = {
      'etcd-servers': `http://127.0.0.1:${store}`,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': this.#port,
      'cert-dir': join(this.#folder, 'certificates'),
      'service-account-issuer': 'https://kubernetes.local',
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'token-auth-file': join(this.#folder, 'tokens.csv'),
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '10.0.0.0/24',
    };
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    this.#run('kube-apiserver', this.#program, args);
  }

  async #ready(): Promise<void> {
    const end = Date.now() + startLimitMs;
    while (Date.now() < end) {
      const ended = this.#processes.find(({ exitCode }) => exitCode !== null);
      if (ended !== undefined) throw new Error(`${ended.spawnargs[0]} exited: ${this.#lastLines(ended)}`);
      const response = await this.api.call('GET', '/readyz').catch(() => undefined);
      if (response?.status === 200) return;
      await sleep(500);
    }
    throw new Error(`the API server is not ready after ${startLimitMs / 1000} seconds`);
  }

  #run(name: string, program: string, args: readonly string[]): void {
    const log = openSync(join(this.#folder, `${name}.log`), 'a');
    this.#processes.push(spawn(program, args, { argv0: name, stdio: ['ignore', log, log] }));
  }

  #lastLines({ spawnargs }: ChildProcess): string {
    const log = readFileSync(join(this.#folder, `${spawnargs[0]}.log`), 'utf8');
    return log.trim().split('\n').slice(-2).join(' ');
  }
}

function kubeconfigOf(port: number, token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster: { server: `https://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    'current-context': 'test',
  });
}
