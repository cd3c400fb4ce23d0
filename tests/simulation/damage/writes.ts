import type { Producer } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type broker, brokerMethods, createRpc } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { Violation } from '../swarm/violation.ts';
import { abortedValue, type Ledger, type PartitionLedger, type Written } from './ledger.ts';
import { clientPort, type Machines, type PartitionName } from './machines.ts';

type KeyValue = Omit<Written, 'offset'>;
type Values = Readonly<Record<string, string | null>>;

const retryMs = 250;
const transient: ReadonlySet<number> = new Set([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.LEADER_NOT_AVAILABLE,
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.REQUEST_TIMED_OUT,
  errorCodes.KAFKA_STORAGE_ERROR,
]);

/** The partition whose offsets the groups commit. */
export const consumed: PartitionName = { topic: 'events', partition: 0 };

/**
 * Writes to the cluster and records the acknowledged changes in the ledger. The idempotent producer sends raw requests,
 * because it must continue its sequence numbers in every copy of the prepared cluster.
 */
export class Writes {
  readonly #machines: Machines;
  readonly #ledger: Ledger;
  readonly #retriesAllErrors: boolean;

  /**
   * `retriesAllErrors` is for periods in which a replica that has lost records may lead until its followers report the
   * loss.
   */
  constructor(machines: Machines, ledger: Ledger, { retriesAllErrors = false } = {}) {
    this.#retriesAllErrors = retriesAllErrors;
    this.#machines = machines;
    this.#ledger = ledger;
  }

  async createTopic(name: string, assignments: number[][], config: Record<string, string> = {}): Promise<void> {
    const machines = this.#machines;
    const created = machines.client.admin().createTopics([{ name, assignments, configs: config }]);
    await machines.complete('a topic is created', created.orThrow());
    await machines.until('the brokers know a new topic', () => machines.metadata?.topics.get(name) !== undefined);
    this.#ledger.topics.set(name, { id: machines.metadata?.topics.get(name)?.id ?? '', config: { ...config } });
    const isCompacted = config['cleanup.policy'] === 'compact';
    for (const partition of assignments.keys()) {
      const empty = { records: [], startOffset: 0, openFrom: undefined, lastBatch: undefined };
      this.#ledger.partitions.push({ topic: name, partition, isCompacted, ...empty });
    }
  }

  async configure(name: string, key: string, value: string): Promise<void> {
    const admin = this.#machines.client.admin();
    const altered = admin.incrementalAlterConfigs([{ resource: { type: 'topic', name }, set: { [key]: value } }]);
    await this.#machines.complete('a setting is changed', altered.orThrow());
    Object.assign(this.#ledger.topics.get(name)?.config ?? {}, { [key]: value });
  }

  async deleteRecords(topic: string, beforeOffset: number): Promise<void> {
    const partitions = this.#ledger.partitions.filter((each) => each.topic === topic);
    const targets = partitions.map(({ partition }) => ({ topic, partition, beforeOffset }));
    await this.#machines.complete(
      'records are deleted',
      this.#machines.client.admin().deleteRecords(targets).orThrow(),
    );
    for (const partition of partitions) partition.startOffset = beforeOffset;
  }

  async commitOffset(groupId: string, offset: number): Promise<void> {
    const altered = this.#machines.client.admin().alterGroupOffsets(groupId, [{ ...consumed, offset: BigInt(offset) }]);
    await this.#machines.complete('an offset is committed', altered.orThrow());
    this.#ledger.groupOffsets.set(groupId, offset);
  }

  /** Sends one batch to every partition and repeats it until it is acknowledged. A null value deletes its key. */
  async send(values: Values | ((partition: PartitionName) => Values), onlyTopic?: string): Promise<void> {
    const sendTo = async (partition: PartitionLedger): Promise<void> => {
      const own = typeof values === 'function' ? values(partition) : values;
      const records = Object.entries(own).map(([key, value]) => ({ key, value }));
      const { lastBatch } = partition;
      const batch = { sequence: lastBatch === undefined ? 0 : lastBatch.sequence + lastBatch.records.length, records };
      const baseOffset = await this.#produce(partition, batch);
      partition.lastBatch = batch;
      partition.records.push(...records.map((record, index) => ({ ...record, offset: baseOffset + index })));
    };
    await Promise.all(this.#ledger.partitions.filter(({ topic }) => topic === (onlyTopic ?? topic)).map(sendTo));
  }

  /** Sends the last batches again, as after a lost response. The leaders must recognise them as duplicates. */
  async repeatLast(): Promise<void> {
    await Promise.all(this.#ledger.partitions.map((each) => each.lastBatch && this.#produce(each, each.lastBatch)));
  }

  /** Writes `key` to every partition in a transaction. The caller commits or aborts it, or leaves it open. */
  async begin(producer: Producer, key: string, value = abortedValue) {
    const { partitions } = this.#ledger;
    const transaction = await producer.transaction();
    const sent = await Promise.all(
      partitions.map(({ topic, partition }) => transaction.send({ topic, partition, key, value })),
    );
    return { transaction, offsets: sent.map(({ offset }) => Number(offset)) };
  }

  async commit(producer: Producer, key: string, value: string): Promise<void> {
    const { transaction, offsets } = await this.begin(producer, key, value);
    await transaction.commit();
    for (const [index, offset] of offsets.entries())
      this.#ledger.partitions[index]?.records.push({ offset, key, value });
  }

  async #produce(name: PartitionName, batch: { sequence: number; records: readonly KeyValue[] }): Promise<number> {
    const { clock, timers } = this.#machines.clientNode.runtime;
    const builder = new BatchBuilder({});
    builder.setProducer(this.#ledger.producerId, 0, batch.sequence);
    for (const { key, value } of batch.records) {
      builder.append(Buffer.from(key), value === null ? null : Buffer.from(value), clock.wallMs());
    }
    const request = { topic: name.topic, topicId: '', partition: name.partition, records: builder.close() };
    for (;;) {
      const response = await this.#request(request).catch(() => undefined);
      if (response?.errorCode === errorCodes.NONE) return response.baseOffset;
      if (response !== undefined && !this.#retriesAllErrors && !transient.has(response.errorCode)) {
        const text = `${name.topic}-${name.partition}: error ${response.errorCode} ${response.errorMessage}`;
        throw new Violation('idempotent producer is refused', text);
      }
      await sleep(timers, retryMs);
    }
  }

  async #request(records: broker.PartitionRecords): Promise<broker.ProduceResponse['partitions'][number] | undefined> {
    const leader = this.#machines.stateOf(records)?.leader ?? -1;
    if (!this.#machines.brokers.has(leader)) return undefined;
    const address = { host: `b${leader}`, port: clientPort };
    const channel = await createRpc(this.#machines.clientNode.runtime).connect(address, { timeoutMs: 1_000 });
    try {
      return await new Promise((resolve) => {
        const stream = channel.open(brokerMethods.produce);
        stream.handle({ onMessage: ({ partitions }) => resolve(partitions[0]), onClose: () => resolve(undefined) });
        stream.send({ correlationId: 1, acks: -1, timeoutMs: 2_000, transactionalId: '', partitions: [records] });
      });
    } finally {
      void channel.close();
    }
  }
}
