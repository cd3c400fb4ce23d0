import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { brokerMethods, createRpc } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { require } from '../swarm/violation.ts';
import { clientPort, type Machines, type PartitionName } from './machines.ts';

/** The acknowledged values of each partition, by `topic-partition`. */
export type Acknowledged = Map<string, string[]>;

/** The three sources of the age of a record: its producer, its leader, and the file of its segment. */
const ages = ['created', 'appended', 'untimed'] as const;

const topics = [1, 2, 3].flatMap((replicationFactor) =>
  ages.map((age) => ({
    name: `${age}${replicationFactor}`,
    partitions: 3,
    replicationFactor,
    configs: {
      'min.insync.replicas': `${Math.max(1, replicationFactor - 1)}`,
      'message.timestamp.type': age === 'appended' ? 'LogAppendTime' : 'CreateTime',
    },
  })),
);

/** Topics with one to three replicas, which the controller places. */
export class HostWorkload {
  readonly acknowledged: Acknowledged;
  readonly #machines: Machines;
  readonly #partitions: readonly PartitionName[];

  /** Topics with fewer than `replicasMin` replicas are neither written nor checked. */
  constructor(machines: Machines, acknowledged: Acknowledged, replicasMin: number) {
    this.#machines = machines;
    this.acknowledged = acknowledged;
    this.#partitions = topics
      .filter(({ replicationFactor }) => replicationFactor >= replicasMin)
      .flatMap(({ name, partitions }) =>
        Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition })),
      );
  }

  async createTopics(): Promise<void> {
    await this.#machines.complete('topics are created', this.#machines.client.admin().createTopics(topics).orThrow());
  }

  /** Waits until the replicas on these nodes are in sync, and then lets each of them lead its share. */
  async electPreferred(nodes: readonly string[]): Promise<void> {
    const machines = this.#machines;
    const isInSync = (name: PartitionName, id: number): boolean => {
      const epoch = machines.brokers.get(id)?.self?.brokerEpoch;
      return machines.stateOf(name)?.isr.some(({ brokerEpoch }) => brokerEpoch === epoch) ?? false;
    };
    const isComplete = (name: PartitionName): boolean =>
      this.#replicasOf(name)?.every((id) => !nodes.includes(`b${id}`) || isInSync(name, id)) ?? false;
    await machines.until('all running replicas are in sync', () => this.#partitions.every(isComplete));
    await machines.complete(
      'leaders are elected',
      machines.client.admin().electLeaders('preferred', this.#partitions).settled(),
    );
  }

  async write(value: string): Promise<void> {
    const { timers } = this.#machines.clientNode.runtime;
    const writes = this.#partitions.map(async (name) => {
      while (!(await this.#tryToWrite(name, value))) await sleep(timers, 250);
    });
    await this.#machines.complete('records are acknowledged', Promise.all(writes));
  }

  async writeWherePossible(value: string): Promise<void> {
    const writes = this.#partitions.map((name) => this.#tryToWrite(name, value));
    await this.#machines.complete('the leaders respond', Promise.all(writes));
  }

  async checkRecords(): Promise<void> {
    const machines = this.#machines;
    const consumer = machines.client.consumer({ 'auto.offset.reset': 'earliest' });
    const missing = new Set(
      this.#partitions.map(keyOf).flatMap((key) => this.acknowledged.get(key)?.map((value) => `${key} ${value}`) ?? []),
    );
    consumer.assign(this.#partitions);
    for (const endMs = machines.sim.nowMs + 60_000; missing.size > 0 && machines.sim.nowMs < endMs; ) {
      for (const record of await machines.complete('a consumer polls', consumer.poll(500)))
        missing.delete(`${keyOf(record)} ${record.value}`);
    }
    await machines.complete('the consumer closes', consumer.close());
    require(missing.size === 0, 'acknowledged record is lost', () => [...missing].join(', '));
  }

  /** Records without timestamps may stay while no second replica can confirm their age. */
  untilExpired(): Promise<void> {
    const isEmpty = (name: PartitionName): boolean => {
      const replicas = this.#replicasOf(name) ?? [];
      const logs = replicas.flatMap((id) => this.#machines.replica(id, name)?.log ?? []);
      if (name.topic.startsWith('untimed') && logs.length < Math.min(2, replicas.length)) return true;
      return logs.every(({ sizeBytes }) => sizeBytes === 0);
    };
    return this.#machines.until('all records have expired', () => this.#partitions.every(isEmpty));
  }

  #replicasOf({ topic, partition }: PartitionName): readonly number[] | undefined {
    return this.#machines.metadata?.topics.get(topic)?.partitions[partition]?.replicas;
  }

  /** Sends a raw request, because the SDK gives every record a timestamp. Returns whether it was acknowledged. */
  async #tryToWrite(name: PartitionName, value: string): Promise<boolean> {
    const { runtime } = this.#machines.clientNode;
    const leader = this.#machines.stateOf(name)?.leader ?? -1;
    if (!this.#machines.brokers.has(leader)) return false;
    const builder = new BatchBuilder({});
    builder.append(null, Buffer.from(value), name.topic.startsWith('untimed') ? -1 : runtime.clock.wallMs());
    const partitions = [{ ...name, topicId: '', records: builder.close() }];
    const channel = await createRpc(runtime).connect({ host: `b${leader}`, port: clientPort });
    const errorCode = await new Promise<number | undefined>((resolve) => {
      const stream = channel.open(brokerMethods.produce);
      stream.handle({ onMessage: (each) => resolve(each.partitions[0]?.errorCode), onClose: () => resolve(undefined) });
      stream.send({ correlationId: 1, acks: -1, timeoutMs: 1_000, transactionalId: '', partitions });
    });
    void channel.close();
    require(errorCode !== errorCodes.INVALID_TIMESTAMP, 'correct timestamp is refused', () => keyOf(name));
    if (errorCode !== errorCodes.NONE) return false;
    this.acknowledged.set(keyOf(name), [...(this.acknowledged.get(keyOf(name)) ?? []), value]);
    return true;
  }
}

function keyOf({ topic, partition }: PartitionName): string {
  return `${topic}-${partition}`;
}
