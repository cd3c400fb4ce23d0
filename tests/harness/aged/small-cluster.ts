import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepLogs } from '../logs.ts';
import { type NodeKind, NodeProcess, type Settings } from '../node-process.ts';
import { freePortOffset } from '../ports.ts';
import { host } from './wire.ts';

export interface SizedNode {
  /** The checkout of a release, or this one. */
  readonly root: string;
  readonly heapMiB: number;
  /** Added to `NODE_OPTIONS`. */
  readonly nodeOptions?: string;
}

/** One coordinator and some brokers, each with its own release and heap. */
export class SmallCluster implements AsyncDisposable {
  readonly ports: readonly number[];
  readonly coordinator: NodeProcess;
  readonly brokers: readonly NodeProcess[];
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-small-'));
  readonly #offset: number;

  /** Does not start the nodes. */
  static async prepare(
    coordinator: SizedNode,
    brokers: readonly SizedNode[],
    settings: Settings = {},
  ): Promise<SmallCluster> {
    return new SmallCluster(await freePortOffset(brokers.length, 1), coordinator, brokers, settings);
  }

  private constructor(offset: number, coordinator: SizedNode, brokers: readonly SizedNode[], settings: Settings) {
    this.#offset = offset;
    this.ports = brokers.map((_, i) => 9092 + 10 * i + offset);
    this.coordinator = this.#node('coordinator', 1, coordinator, {
      'node.id': 1,
      'data.dir': 'data',
      'listen.host': host,
      'client.port': 2181 + offset,
      'peer.port': 2888 + offset,
      'metrics.port': 9405 + offset,
      members: `1@${host}:${2888 + offset}:${2181 + offset}`,
    });
    this.brokers = brokers.map((broker, i) =>
      this.#node('broker', i + 1, broker, {
        'broker.id': i + 1,
        'log.dirs': 'data',
        'coordinator.connect': `${host}:${2181 + offset}`,
        listeners: `PLAINTEXT://${host}:${this.ports[i]}`,
        'metrics.port': 9404 + 10 * i + offset,
        'offsets.topic.replication.factor': brokers.length,
        'transaction.state.log.replication.factor': brokers.length,
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
        ...settings,
      }),
    );
  }

  #node(kind: NodeKind, id: number, { root, heapMiB, nodeOptions = '' }: SizedNode, settings: Settings): NodeProcess {
    const command = [
      'env',
      `NODE_OPTIONS=--max-old-space-size=${heapMiB} ${nodeOptions}`,
      join(root, 'bin/naru'),
      kind,
    ];
    return new NodeProcess(this.#directory, `${kind}-${id}`, { command, settings });
  }

  /** Starts the nodes that are down. */
  async start(): Promise<void> {
    if (!this.coordinator.isUp) await this.coordinator.start();
    await Promise.all(this.brokers.map((broker) => broker.isUp || broker.start()));
  }

  httpUrl(broker: number): string {
    return `http://${host}:${9404 + 10 * broker + this.#offset}`;
  }

  /** The value of a series on each broker. It is 0 if the broker is down, or if its release lacks the series. */
  metric(series: string): Promise<number[]> {
    const read = async ({ isUp }: NodeProcess, i: number): Promise<number> => {
      const text = isUp ? await (await fetch(`${this.httpUrl(i)}/metrics`)).text() : '';
      return Number.parseFloat(text.split(`\n${series} `)[1] ?? '0');
    };
    return Promise.all(this.brokers.map(read));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.coordinator, ...this.brokers].map((node) => node.kill()));
    keepLogs(this.#directory);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
