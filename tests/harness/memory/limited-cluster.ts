import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { host } from '../aged/wire.ts';
import { range } from '../expensive-requests.ts';
import { keepLogs } from '../logs.ts';
import { NodeProcess, type Settings } from '../node-process.ts';
import { freePortOffset } from '../ports.ts';
import { MemoryGroup } from './memory-group.ts';

export const naru = join(import.meta.dirname, '../../../bin/naru');

export interface Limits {
  readonly brokerMiB: number;
  /** Without coordinators, the broker runs as `naru server`. */
  readonly coordinatorsMiB: readonly number[];
}

export type LimitedNode = NodeProcess & { readonly group: MemoryGroup; peakMiB: number };

/** One broker and its coordinators with their default heaps, each under a limit that the kernel enforces. */
export class LimitedCluster implements AsyncDisposable {
  readonly bootstrap: string;
  readonly broker: LimitedNode;
  readonly coordinators: readonly LimitedNode[];
  readonly coordinatorAddresses: readonly string[];
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-limited-'));
  readonly #sampler = setInterval(() => {
    for (const node of this.nodes) node.peakMiB = Math.max(node.peakMiB, node.group.anonymousMiB);
  }, 25).unref();

  /** Does not start the nodes. */
  static async prepare(limits: Limits): Promise<LimitedCluster> {
    return new LimitedCluster(await freePortOffset(1, 3), limits);
  }

  private constructor(offset: number, { brokerMiB, coordinatorsMiB }: Limits) {
    const port = (base: number, i = 0): number => base + 10 * i + offset;
    const indexes = range(coordinatorsMiB.length);
    this.bootstrap = `${host}:${port(9092)}`;
    this.coordinatorAddresses = indexes.map((i) => `${host}:${port(2181, i)}`);
    this.coordinators = coordinatorsMiB.map((limitMiB, i) =>
      this.#node('coordinator', i + 1, limitMiB, {
        'data.dir': 'data',
        'listen.host': host,
        'client.port': port(2181, i),
        'peer.port': port(2888, i),
        'metrics.port': port(9405, i),
        members: indexes.map((j) => `${j + 1}@${host}:${port(2888, j)}:${port(2181, j)}`).join(),
      }),
    );
    this.broker = this.#node(indexes.length > 0 ? 'broker' : 'server', 1, brokerMiB, {
      ...(indexes.length > 0 && { 'coordinator.connect': this.coordinatorAddresses.join() }),
      'log.dirs': 'data',
      listeners: `PLAINTEXT://${this.bootstrap}`,
      'metrics.host': host,
      'metrics.port': port(9404),
      'offsets.topic.replication.factor': 1,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    });
  }

  get nodes(): LimitedNode[] {
    return [...this.coordinators, this.broker];
  }

  #node(kind: string, id: number, limitMiB: number, settings: Settings): LimitedNode {
    const group = new MemoryGroup(limitMiB);
    const launch = { command: [...group.command, naru, kind], settings: { 'node.id': id, ...settings } };
    return Object.assign(new NodeProcess(this.#directory, `${kind}-${id}`, launch), { group, peakMiB: 0 });
  }

  /** Starts the nodes that are down. */
  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.isUp || node.start()));
  }

  /** Prints the peaks since the last step. Throws if the kernel has ended a node. */
  endStep(step: string): void {
    console.log(`${step}: ${this.nodes.map(({ name, peakMiB }) => `${name} ${peakMiB} MiB`).join(', ')}`);
    for (const node of this.nodes) {
      node.peakMiB = 0;
      if (node.group.killsCount !== 0) throw new Error(`the kernel has ended ${node.name}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { isUp, name, reason } of this.nodes) if (!isUp) console.log(`${name} ${reason}`);
    clearInterval(this.#sampler);
    await Promise.all(this.nodes.map((node) => node.kill()));
    try {
      this.endStep('the end');
    } finally {
      for (const { group } of this.nodes) group[Symbol.dispose]();
      keepLogs(this.#directory);
      rmSync(this.#directory, { recursive: true, force: true });
    }
  }
}
