import { type Admin, Client } from '@naru/client';
import { BatchBuilder } from '@naru/record';
import type { broker } from '@naru/rpc';
import type { Partition } from '../../../services/broker/src/replication/partition.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import type { TransactionProtocol } from '../swarm/parameters.ts';
import { type PartitionBatch, TransactionCalls } from '../swarm/transaction-calls.ts';
import { TransactionalClient } from './transactional-client.ts';

export const states = '__transaction_state';
export const offsets = '__consumer_offsets';
export const topic = 'orders';
export const transactionalId = 'shop';

/** Three brokers and one producer, for tests that decide where each partition is. Every topic has one partition. */
export class TransactionStage {
  readonly cluster: SimulatedCluster;
  readonly producer: broker.Producer;
  readonly client: Client;
  readonly admin: Admin;
  readonly controller: number;
  /** The two brokers that can be cut off without an election of the controller. */
  readonly one: number;
  readonly other: number;

  static async start(settings: Readonly<Record<string, unknown>> = {}): Promise<TransactionStage> {
    const brokerConfig = { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1, ...settings };
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
    await cluster.createTopic(topic, 1, 1);
    const client = new TransactionalClient(cluster, transactionalId, 600_000);
    await cluster.sim.complete(client.start());
    const stage = new TransactionStage(cluster, client.producer as broker.Producer);
    // The first request for a group creates the offsets topic.
    await cluster.sim.complete(stage.admin.describeGroups(['any']).settled());
    return stage;
  }

  private constructor(cluster: SimulatedCluster, producer: broker.Producer) {
    this.cluster = cluster;
    this.producer = producer;
    this.controller = cluster.broker(1).publisher.image.controllerId;
    [this.one, this.other] = cluster.brokerIds.filter((id) => id !== this.controller) as [number, number];
    const { runtime } = cluster.client;
    this.client = new Client({ bootstrapServers: `b${this.controller}:9092`, runtime, logger: false });
    this.admin = this.client.admin();
  }

  calls(protocol: TransactionProtocol, toBroker?: number): TransactionCalls {
    const { cluster } = this;
    const stateOf = (name: string, index: number) =>
      index === 0 ? { leader: toBroker ?? cluster.leaderOf(name, 0) ?? -1 } : undefined;
    const leaders = { brokerIds: cluster.brokerIds, control: { stateOf } };
    return new TransactionCalls(leaders, cluster.client.runtime, { transactionalId, protocol });
  }

  /** The first of `replicas` becomes the leader. */
  async move(name: string, replicas: number[]): Promise<void> {
    const { cluster, admin } = this;
    const { sim } = cluster;
    await sim.complete(admin.alterPartitionReassignments([{ topic: name, partition: 0, replicas }]).orThrow());
    await sim.runUntil(() => `${cluster.isrOf(name, 0).toSorted()}` === `${replicas.toSorted()}`);
    await sim.runFor(100);
    await sim.complete(admin.electLeaders('preferred', [{ topic: name, partition: 0 }]).settled());
    await sim.runUntil(() => cluster.leaderOf(name, 0) === replicas[0]);
    await sim.runFor(100);
  }

  /**
   * Cuts the controller off from the other brokers. It stays in the ISRs for a while, so the high watermarks stop
   * advancing.
   */
  stallReplication(): void {
    for (const id of [this.one, this.other]) this.cluster.sim.network.cut(`b${id}`, `b${this.controller}`);
  }

  replica(name: string, brokerId: number): Partition {
    const found = this.cluster.broker(brokerId).replicas.find(name, '', 0);
    if (found.kind !== 'partition') throw new Error(found.kind);
    return found.partition;
  }
}

/** The first batch of a producer's epoch. */
export function firstBatch({ id, epoch }: broker.Producer, name = topic): PartitionBatch {
  const builder = new BatchBuilder({ isTransactional: true });
  builder.setProducer(id, epoch, 0);
  builder.append(null, Buffer.from('a'), 1);
  return { topic: name, partition: 0, records: builder.close() };
}
