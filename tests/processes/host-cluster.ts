import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { NodeProcess, type Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher } from '../harness/processes.ts';

export const hosts = [1, 2, 3];

/**
 * Three hosts on the loopback addresses 127.0.0.1 to 127.0.0.3, each with a coordinator `cN`, brokers `bN` and a wall
 * clock of its own. No node has a `host.id` or a rack.
 */
export class HostCluster implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'naru-hosts-'));
  readonly client: Client;
  readonly bootstrapServers: string;
  readonly names: readonly string[];
  readonly #brokerHosts: readonly number[];
  readonly #offset: number;
  readonly #nodes = new Map<string, NodeProcess>();

  private constructor(brokerHosts: readonly number[], offset: number) {
    this.#brokerHosts = brokerHosts;
    this.#offset = offset;
    const brokers = brokerHosts.map((_, index) => `b${index + 1}`);
    this.names = [...hosts.map((id) => `c${id}`), ...brokers];
    this.bootstrapServers = brokers.map((name) => this.addressOf(name, 9092)).join();
    this.client = new Client({ bootstrapServers: this.bootstrapServers, logger: false });
    for (const host of hosts) {
      this.setClock(host, 0);
      writeFileSync(join(this.folder, `clock-${host}.cjs`), clockModule);
    }
  }

  /** `brokerHosts` has the host of each broker. All nodes are down at first. */
  static async create(brokerHosts: readonly number[]): Promise<HostCluster> {
    return new HostCluster(brokerHosts, await freePortOffset(brokerHosts.length, hosts.length));
  }

  hostOf(name: string): number {
    return name.startsWith('c') ? idOf(name) : (this.#brokerHosts[idOf(name) - 1] as number);
  }

  addressOf(name: string, basePort: number): string {
    return `127.0.0.${this.hostOf(name)}:${this.#portOf(name, basePort)}`;
  }

  /** Running nodes follow within 50 ms. */
  setClock(host: number, errorMs: number): void {
    const path = join(this.folder, `clock-${host}.cjs.txt`);
    writeFileSync(`${path}.new`, `${errorMs}`);
    renameSync(`${path}.new`, path);
  }

  async start(names = this.names): Promise<void> {
    const starts = names.map((name) => {
      const options = `NODE_OPTIONS=--require "${join(this.folder, `clock-${this.hostOf(name)}.cjs`)}"`;
      const command = ['env', options, launcher('naru'), name.startsWith('b') ? 'broker' : 'coordinator'];
      const node = new NodeProcess(this.folder, name, { command, settings: this.#settingsOf(name) });
      this.#nodes.set(name, node);
      return node.start();
    });
    await Promise.all(starts);
  }

  async kill(names = this.names): Promise<void> {
    await Promise.all(names.map((name) => this.#nodes.get(name)?.kill()));
  }

  get(name: string, path: string): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#portOf(name, name.startsWith('b') ? 9404 : 9405)}${path}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await this.kill();
    rmSync(this.folder, { recursive: true });
  }

  #portOf(name: string, basePort: number): number {
    return basePort + this.#offset + 10 * (idOf(name) - 1);
  }

  #settingsOf(name: string): Settings {
    if (name.startsWith('b')) {
      return {
        'broker.id': idOf(name),
        listeners: `PLAINTEXT://${this.addressOf(name, 9092)}`,
        'coordinator.connect': hosts.map((id) => this.addressOf(`c${id}`, 2181)).join(),
        'log.dirs': 'data',
        'metrics.port': this.#portOf(name, 9404),
        'log.retention.check.interval.ms': 500,
      };
    }
    return {
      'node.id': idOf(name),
      'listen.host': `127.0.0.${this.hostOf(name)}`,
      'client.port': this.#portOf(name, 2181),
      'peer.port': this.#portOf(name, 2888),
      'metrics.port': this.#portOf(name, 9405),
      members: hosts.map((id) => `${id}@${this.addressOf(`c${id}`, 2888)}:${this.#portOf(`c${id}`, 2181)}`).join(),
    };
  }
}

function idOf(name: string): number {
  return Number(name.slice(1));
}

const clockModule = `
const read = () => Number(require('node:fs').readFileSync(__filename + '.txt', 'utf8'));
const now = Date.now;
let errorMs = read();
setInterval(() => (errorMs = read()), 50).unref();
Date.now = () => now() + errorMs;
`;
