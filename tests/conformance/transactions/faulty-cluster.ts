import { Client } from '@naru/client';
import { brokerCount, ChaosCluster, endpoints, proxiedPorts } from '../../chaos/cluster/chaos-cluster.ts';
import { ProxyNetwork } from '../../chaos/network/proxies.ts';
import { client, type Endpoint, observer } from '../../harness/faults/network.ts';
import { waitUntil } from '../../harness/wait.ts';

/** The session timeout is short, so that failed members are detected quickly. */
export const groupSessionMs = 3_000;

/** Real processes that can be killed, paused and cut off, behind the proxies of the chaos tests. */
export class FaultyCluster implements AsyncDisposable {
  readonly sdk: Client;
  readonly #cluster: ChaosCluster;
  readonly #network: ProxyNetwork;

  private constructor(cluster: ChaosCluster, network: ProxyNetwork) {
    this.#cluster = cluster;
    this.#network = network;
    this.sdk = new Client({
      'bootstrap.servers': cluster.bootstrapServers,
      'request.timeout.ms': 3_000,
      'reconnect.backoff.max.ms': 200,
      'retry.backoff.max.ms': 200,
    });
  }

  static async start(directory: string): Promise<FaultyCluster> {
    const network = new ProxyNetwork(endpoints);
    await network.open(proxiedPorts);
    const brokerSettings = {
      // Fewer elections for each fault.
      'offsets.topic.num.partitions': '5',
      'transaction.state.log.num.partitions': '5',
      // Others wait for the transaction of a killed member.
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
      'group.initial.rebalance.delay.ms': '500',
      'group.min.session.timeout.ms': String(groupSessionMs),
      'group.consumer.min.session.timeout.ms': String(groupSessionMs),
      'group.consumer.session.timeout.ms': String(groupSessionMs),
      'group.consumer.min.heartbeat.interval.ms': '500',
      'group.consumer.heartbeat.interval.ms': '500',
    };
    const cluster = new ChaosCluster({ directory, network, brokerSettings, environmentOf: () => ({}) });
    const started = new FaultyCluster(cluster, network);
    try {
      await cluster.start();
      return started;
    } catch (error) {
      await started[Symbol.asyncDispose]();
      throw error;
    }
  }

  get servers(): string {
    return this.#cluster.bootstrapServers;
  }

  async createTopic(name: string, partitions: number): Promise<void> {
    await this.#cluster.createTopic(name, partitions, { 'min.insync.replicas': '2' });
  }

  leaderOf(topic: string, partition: number): number {
    return this.#cluster.view.partition(topic, partition)?.leader ?? -1;
  }

  async kill(broker: number): Promise<void> {
    await this.#cluster.node(`broker-${broker}`).kill();
    this.#network.refuse(`broker-${broker}`);
  }

  /** Lets the broker hand over its partitions first. */
  async stop(broker: number): Promise<void> {
    await this.#cluster.node(`broker-${broker}`).stop();
    this.#network.refuse(`broker-${broker}`);
  }

  async restart(broker: number): Promise<void> {
    await this.#network.stopRefusing(`broker-${broker}`);
    await this.#cluster.node(`broker-${broker}`).start();
  }

  signal(broker: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#cluster.node(`broker-${broker}`).signal(signal);
  }

  /** Cuts a broker off from all other nodes and, by default, from the clients. */
  cutOff(broker: number, { keepsClients = false } = {}): void {
    const victim: Endpoint = `broker-${broker}`;
    for (const other of endpoints.filter((one) => one !== victim && one !== observer)) {
      if (keepsClients && other === client) continue;
      this.#network.cut(victim, other);
      this.#network.cut(other, victim);
    }
  }

  heal(): void {
    this.#network.heal();
  }

  /** Returns whether all replicas of all partitions rejoined the ISR in time. */
  async isWhole(timeoutMs: number): Promise<boolean> {
    const { view } = this.#cluster;
    const topics = new Set(view.changes.flatMap((change) => (change.kind === 'partition' ? [change.topic] : [])));
    const isFull = (topic: string) => view.isFull(topic, view.partitionsOf(topic).length, brokerCount);
    return waitUntil(() => [...topics].every(isFull), timeoutMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#network.heal();
    await this.sdk.close({ timeoutMs: 0 });
    await this.#cluster.close();
    this.#network.close();
  }
}
