import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder, batchesOf, CommittedBatches, decodeRecords } from '@naru/record';
import { type broker, brokerMethods, groupMethods, type groups, type RpcChannel, transactionMethods } from '@naru/rpc';
import type { SimulatedCluster } from '../simulated-cluster.ts';

const retryMs = 20;
const groupKeyType = 0;
const transactionKeyType = 1;
/** Transient errors, after which every client retries its request. */
const passing: ReadonlySet<number> = new Set([
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.REQUEST_TIMED_OUT,
]);

export interface CommittedAt {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** A transactional producer that sends raw requests of Naru's gRPC protocol, one at a time. */
export class TransactionalClient {
  readonly #cluster: SimulatedCluster;
  readonly #transactionalId: string;
  readonly #timeoutMs: number;
  readonly #sequences = new Map<string, number>();
  producer: broker.Producer | undefined;

  constructor(cluster: SimulatedCluster, transactionalId: string, timeoutMs = 10_000) {
    this.#cluster = cluster;
    this.#transactionalId = transactionalId;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the error code. */
  async start(current?: broker.Producer): Promise<number> {
    const transactionalId = this.#transactionalId;
    const request = { transactionalId, transactionTimeoutMs: this.#timeoutMs, current };
    const { errorCode, producerId, producerEpoch } = await this.#ask((channel) => {
      return channel.call(brokerMethods.initProducerId, request, { timeoutMs: 3_000 });
    });
    if (errorCode === errorCodes.NONE) this.#continueAs({ id: producerId, epoch: producerEpoch });
    return errorCode;
  }

  #continueAs(producer: broker.Producer): void {
    this.producer = producer;
    this.#sequences.clear();
  }

  async send(topic: string, partition: number, ...values: readonly string[]): Promise<number> {
    const { id, epoch } = this.producer as broker.Producer;
    const key = `${topic} ${partition}`;
    const sequence = this.#sequences.get(key) ?? 0;
    const builder = new BatchBuilder({ isTransactional: true });
    builder.setProducer(id, epoch, sequence);
    for (const value of values) builder.append(null, Buffer.from(value), this.#cluster.sim.nowMs);
    const records = { topic, topicId: '', partition, records: builder.close() };
    const errorCode = await this.#repeat(() => this.#produce(records));
    if (errorCode === errorCodes.NONE) this.#sequences.set(key, sequence + values.length);
    return errorCode;
  }

  async #produce(records: broker.PartitionRecords): Promise<number> {
    const leader = this.#cluster.leaderOf(records.topic, records.partition);
    if (leader === undefined) return errorCodes.NOT_LEADER_OR_FOLLOWER;
    return this.#at(leader, (channel) => {
      return new Promise<number>((resolve) => {
        const stream = channel.open(brokerMethods.produce);
        stream.handle({
          onMessage: ({ partitions }) => resolve(partitions[0]?.errorCode ?? -1),
          onClose: () => resolve(errorCodes.REQUEST_TIMED_OUT),
        });
        const transactionalId = this.#transactionalId;
        stream.send({ correlationId: 1, acks: -1, timeoutMs: 2_000, transactionalId, partitions: [records] });
      });
    });
  }

  async end(committed: boolean): Promise<number> {
    const request = { transactionalId: this.#transactionalId, producer: this.producer, committed };
    const { errorCode, next } = await this.#ask((channel) => {
      return channel.call(transactionMethods.endTransaction, request, { timeoutMs: 3_000 });
    });
    if (next !== undefined) this.#continueAs(next);
    return errorCode;
  }

  /** Commits an offset of the group with the transaction. */
  async commitOffset(groupId: string, { topic, partition, offset }: CommittedAt): Promise<number> {
    const offsets = [{ topic, partition, offset, leaderEpoch: -1, metadata: '' }];
    const commit = { groupId, generationId: -1, memberId: '', groupInstanceId: '', offsets };
    const request = { transactionalId: this.#transactionalId, producer: this.producer, commit };
    const { errorCode } = await this.#ask(
      async (channel) => {
        const answer = await channel.call(transactionMethods.commitTransactionOffsets, request, { timeoutMs: 3_000 });
        return { errorCode: answer.offsets[0]?.errorCode ?? answer.errorCode };
      },
      { keyType: groupKeyType, keys: [groupId] },
    );
    return errorCode;
  }

  /** Sends a request to the coordinator, and retries after transient errors. */
  async #ask<Answer extends { readonly errorCode: number }>(
    call: (channel: RpcChannel) => Promise<Answer>,
    wanted = { keyType: transactionKeyType, keys: [this.#transactionalId] },
  ): Promise<Answer> {
    let answer: Answer | undefined;
    await this.#repeat(async () => {
      const coordinator = await findCoordinator(this.#cluster, wanted);
      answer = await this.#at(coordinator, call);
      return answer.errorCode;
    });
    return answer as Answer;
  }

  async #repeat(attempt: () => Promise<number>): Promise<number> {
    for (;;) {
      const errorCode = await attempt().catch(() => errorCodes.REQUEST_TIMED_OUT);
      if (!passing.has(errorCode)) return errorCode;
      await new Promise<void>((resolve) => this.#cluster.sim.at(retryMs, resolve));
    }
  }

  #at<Answer>(brokerId: number, use: (channel: RpcChannel) => Promise<Answer>): Promise<Answer> {
    return at(this.#cluster, brokerId, use);
  }
}

async function findCoordinator(cluster: SimulatedCluster, request: groups.FindCoordinatorRequest): Promise<number> {
  for (const id of cluster.brokerIds) {
    const found = await at(cluster, id, (channel) => {
      return channel.call(groupMethods.findCoordinator, request, { timeoutMs: 3_000 });
    }).catch(() => undefined);
    const nodeId = found?.coordinators[0]?.nodeId ?? -1;
    if (nodeId >= 0) return nodeId;
  }
  throw new Error('no broker knows the coordinator');
}

async function at<Answer>(
  cluster: SimulatedCluster,
  brokerId: number,
  use: (channel: RpcChannel) => Promise<Answer>,
): Promise<Answer> {
  const channel = await cluster.rpc.connect(cluster.addressOf(brokerId), { timeoutMs: 1_000 });
  try {
    return await use(channel);
  } finally {
    await channel.close();
  }
}

/** The offset that a new member of the group would continue with; -1 without one. */
export async function committedOffset(
  cluster: SimulatedCluster,
  groupId: string,
  partition: Pick<CommittedAt, 'topic' | 'partition'>,
): Promise<number> {
  const request = { groupId, memberId: '', generationId: -1, allPartitions: false, requireStable: true };
  const coordinator = await findCoordinator(cluster, { keyType: groupKeyType, keys: [groupId] });
  const answer = await at(cluster, coordinator, (channel) => {
    return channel.call(groupMethods.offsetFetch, { ...request, partitions: [partition] }, { timeoutMs: 3_000 });
  });
  const [found] = answer.offsets;
  if (found === undefined || found.errorCode !== errorCodes.NONE) throw new Error(`error ${found?.errorCode}`);
  return found.offset;
}

/** The values that a read_committed consumer reads from the beginning of a partition. */
export async function committedValues(cluster: SimulatedCluster, topic: string, partition: number): Promise<string[]> {
  const found = cluster.broker(await cluster.untilLed(topic, partition)).replicas.find(topic, '', partition);
  if (found.kind !== 'partition') throw new Error(found.kind);
  const values: string[] = [];
  for (let offset = 0; offset < found.partition.lastStableOffset; ) {
    const read = await cluster.sim.complete(found.partition.read(offset, 1_000_000, 'read_committed'));
    if (read.kind !== 'batches') throw new Error(read.kind);
    const committed = new CommittedBatches(read.aborted ?? []);
    for (const { header, bytes } of read.records.flatMap((records) => [...batchesOf(records)])) {
      if (committed.isAborted(header, bytes) || header.isControl) continue;
      for (const { value } of decodeRecords(bytes)) values.push(Buffer.from(value ?? []).toString());
    }
    offset = read.nextOffset;
  }
  return values;
}
