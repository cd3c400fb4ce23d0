import { type Admin, Client } from '@naru/client';
import { QuorumClient } from '@naru/coordinator';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

/** A simulated cluster with the commands of its operator. */
export class Operator {
  readonly cluster: SimulatedCluster;
  readonly client: Client;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
    this.client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  }

  static async start(seed: number, brokerConfig: Record<string, unknown> = {}, coordinators = 3): Promise<Operator> {
    return new Operator(await SimulatedCluster.start({ seed, brokerConfig, coordinators }));
  }

  /** Runs a command on the machine of a coordinator, which may be stopped or new. */
  async on<T>(id: number, command: (client: QuorumClient) => Promise<T>, memberIds?: readonly number[]): Promise<T> {
    const { sim } = this.cluster;
    if (!sim.nodes.some(({ name }) => name === `c${id}`)) sim.addNode(`c${id}`).crash();
    const node = this.cluster.node(`c${id}`);
    const isStopped = !node.alive;
    if (isStopped) node.restart();
    try {
      return await sim.complete(command(new QuorumClient(node.runtime, this.cluster.coordinatorConfig(id, memberIds))));
    } finally {
      if (isStopped) node.losePower();
    }
  }

  admin<T>(call: (admin: Admin) => PromiseLike<T>): Promise<T> {
    return this.cluster.sim.complete(Promise.resolve(call(this.client.admin())));
  }

  create(name: string, assignments: number[][], configs: Record<string, string> = {}): Promise<unknown> {
    return this.admin((admin) => admin.createTopics([{ name, assignments, configs }]).orThrow());
  }

  /** Each call uses a new producer id. */
  async send(topic: string, value: string, partition = 0): Promise<void> {
    const producer = this.client.producer();
    await this.cluster.sim.complete(producer.send({ topic, partition, value }).then(() => producer.close()));
  }

  async read(topic: string, partition = 0): Promise<string[]> {
    return [...(await this.cluster.sim.complete(readAll(this.cluster, topic, partition))).values()];
  }

  /** Waits until every running coordinator is confirmed and knows exactly these voters. */
  async untilVoters(...ids: number[]): Promise<void> {
    await this.cluster.sim.runUntil(() =>
      this.cluster.coordinators.every((coordinator) => {
        const { members, isChanging, isUnconfirmed } = coordinator.status();
        return (
          !isChanging && !isUnconfirmed && members.flatMap(({ id, voter }) => (voter ? id : [])).join() === ids.join()
        );
      }),
    );
  }
}
