import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { createNodeRuntime } from '@naru/runtime/node';
import { addConsole } from '../../services/broker/src/observability/console-view.ts';

const host = '127.0.0.1';

/** Brokers with their consoles in this process, on free ports of the loopback interface. */
export class ConsoleCluster implements AsyncDisposable {
  readonly #directory: string;
  readonly #coordinator: Coordinator;
  readonly #settings: Readonly<Record<string, unknown>>;
  readonly #nodes = new Map<number, { readonly broker: Broker; readonly close: () => Promise<void> }>();
  /** The ports of each broker, which stay the same across restarts. */
  readonly #ports = new Map<number, { readonly client: number; readonly http: number }>();

  private constructor(directory: string, coordinator: Coordinator, settings: Readonly<Record<string, unknown>>) {
    this.#directory = directory;
    this.#coordinator = coordinator;
    this.#settings = settings;
  }

  static async start(brokers: number, settings: Readonly<Record<string, unknown>> = {}): Promise<ConsoleCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'naru-console-'));
    const runtime = createNodeRuntime();
    const ports = { 'listen.host': host, 'client.port': 0, 'peer.port': 0 };
    const config = parseCoordinatorConfig({ 'node.id': 1, 'data.dir': join(directory, 'coordinator'), ...ports });
    await runtime.disk.makeDirectory(config['data.dir']);
    const cluster = new ConsoleCluster(directory, await createCoordinator(runtime, config), settings);
    for (let id = 1; id <= brokers; id++) await cluster.startBroker(id);
    return cluster;
  }

  get bootstrapServers(): string {
    return [...this.#ports.values()].map(({ client }) => `${host}:${client}`).join(',');
  }

  /** Where a broker serves its console. */
  url(id = 1): string {
    return `http://${host}:${this.#ports.get(id)?.http}`;
  }

  async startBroker(id: number): Promise<void> {
    const runtime = createNodeRuntime();
    const { client = 0, http = 0 } = this.#ports.get(id) ?? {};
    const config = parseBrokerConfig({
      'broker.id': id,
      'log.dirs': join(this.#directory, `broker-${id}`),
      listeners: `PLAINTEXT://${host}:${client}`,
      'metrics.port': http,
      'coordinator.connect': `${host}:${this.#coordinator.clientAddress.port}`,
      'group.initial.rebalance.delay.ms': 0,
      'offsets.topic.num.partitions': 3,
      ...this.#settings,
    });
    await runtime.disk.makeDirectory(config['log.dirs']);
    const broker = await createBroker(runtime, config);
    const console = addConsole(runtime, config, broker);
    this.#ports.set(id, {
      client: broker.addresses.get('PLAINTEXT')?.port as number,
      http: broker.http?.address.port as number,
    });
    const close = async (): Promise<void> => {
      await console?.close();
      await broker.close({ controlled: true });
    };
    this.#nodes.set(id, { broker, close });
  }

  async stopBroker(id: number): Promise<void> {
    await this.#nodes.get(id)?.close();
    this.#nodes.delete(id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map((id) => this.stopBroker(id)));
    await this.#coordinator.close();
    await rm(this.#directory, { recursive: true, force: true });
  }
}
