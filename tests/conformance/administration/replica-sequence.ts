import { apis, errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { Choices } from './choices.ts';
import type { Target } from './connection.ts';
import { type Exchange, hasNoError, keyTypes, recordTimeMs, Session } from './session.ts';

export const brokerIds = [1, 2, 3];
const timeoutMs = 15_000;
/** This partition stays on all brokers, so that a transaction can always end. */
const transactional = 0;
const movable = [1, 2, 3];
const partitionIndexes = [transactional, ...movable];

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Writes to one replicated topic, moves its partitions, and asks every broker for their state. */
export class ReplicaSequence {
  readonly id: string;
  readonly #session: Session;
  readonly #choose: Choices;
  /** The name of the topic, the group and the transactional id. */
  readonly #name: string;
  /** By partition. */
  readonly #producers: Producer[] = [];
  readonly #written = partitionIndexes.map(() => 0);
  readonly #minIsr: number;
  #isInTransaction = false;
  /** The replicas of each partition, and the partitions that are moving, as last described. */
  #assignment: readonly (readonly number[])[] = [];
  #moving: readonly number[] = [];

  constructor(target: Target, id: string) {
    this.id = id;
    this.#session = new Session(target, id);
    this.#choose = new Choices(this.#session, id);
    this.#name = this.#session.name('orders');
    this.#minIsr = this.#choose.pick([1, 1, 2]);
  }

  get exchanges(): readonly Exchange[] {
    return this.#session.exchanges;
  }

  async begin(): Promise<void> {
    const assignments = partitionIndexes.map((index) => ({
      partitionIndex: index,
      brokerIds: this.#choose.shuffled(brokerIds),
    }));
    const configs = [{ name: 'min.insync.replicas', value: String(this.#minIsr) }];
    const topics = [{ name: this.#name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    await this.#session.send(apis.createTopics, { topics, timeoutMs }, { version: 4 });
    const broker = await this.#session.coordinator(keyTypes.transaction, this.#name);
    for (const index of partitionIndexes) {
      const request = { transactionalId: index === transactional ? this.#name : null, transactionTimeoutMs: 900_000 };
      const { producerId, producerEpoch } = await this.#session.until(apis.initProducerId, request, hasNoError, broker);
      this.#producers.push({ producerId, producerEpoch });
    }
    await this.#awaitReplicas();
    for (const index of movable) await this.#produce(index);
    await this.#reassign(movable);
  }

  async advance(count: number): Promise<void> {
    const actions = [
      () => this.#produce(this.#choose.pick(movable)),
      () => this.#produce(this.#choose.pick(movable)),
      () => this.#transact(),
      () => this.#commit(),
      () => this.#reassign(),
      () => this.#reassign(),
      () => this.#reassign(),
      () => this.#elect(),
      () => this.#validateCreation(),
    ];
    await this.#awaitReplicas();
    await this.#describe();
    for (let i = 0; i < count; i++) await this.#choose.pick(actions)();
    await this.#describe();
  }

  /**
   * Chooses new replicas, or null for a cancellation. The clusters could not be compared after the moves that
   * `differences.ts` describes, so those are avoided, as is a new target for a move in progress.
   */
  #target(index: number): number[] | null {
    const count = index === transactional ? 3 : Math.max(this.#minIsr, this.#choose.pick([1, 1, 2, 2, 3]));
    const target = this.#choose.shuffled(brokerIds).slice(0, count);
    const current = this.#assignment[index]!;
    const keepsStopped = current.some((id) => target.includes(id) && !this.#session.brokers.includes(id));
    const isAvoided = this.#moving.includes(index) || (keepsStopped && current.some((id) => !target.includes(id)));
    return this.#choose.mostly(isAvoided ? null : target, null, [1, 9]);
  }

  #anyBroker(): { broker: number } {
    return { broker: this.#choose.pick(this.#session.brokers) };
  }

  /** Every broker receives the batch. It may repeat the previous one, which another leader may have written. */
  async #produce(index: number): Promise<void> {
    const isTransactional = index === transactional;
    const baseSequence = Math.max(0, this.#written[index]! - Number(!isTransactional && this.#choose.chance(0.3)));
    const builder = new BatchBuilder({ ...this.#producers[index], baseSequence, isTransactional });
    builder.append(null, Buffer.from('value'), recordTimeMs + baseSequence);
    const topics = [{ name: this.#name, partitions: [{ index, records: builder.close() }] }];
    const request = { transactionalId: isTransactional ? this.#name : null, acks: -1, timeoutMs, topics };
    for (const broker of this.#session.brokers) {
      const response = await this.#session.send(apis.produce, request, { broker, version: 11 });
      if (hasNoError(response)) this.#written[index] = baseSequence + 1;
    }
  }

  /** Begins or ends a transaction, so that some stay open during an outage. */
  async #transact(): Promise<void> {
    const producer = { transactionalId: this.#name, ...this.#producers[transactional]! };
    const sender = { broker: await this.#session.coordinator(keyTypes.transaction, this.#name), version: 3 };
    this.#isInTransaction = !this.#isInTransaction;
    if (this.#isInTransaction) {
      const topics = [{ name: this.#name, partitions: [transactional] }];
      await this.#session.send(apis.addPartitionsToTxn, { ...producer, topics }, sender);
      await this.#produce(transactional);
    } else await this.#session.send(apis.endTxn, { ...producer, committed: this.#choose.flag() }, sender);
  }

  async #commit(): Promise<void> {
    const partitions = [
      { partitionIndex: this.#choose.pick(movable), committedOffset: this.#choose.nextInt(100), committedMetadata: '' },
    ];
    const request = { groupId: this.#name, topics: [{ name: this.#name, partitions }] };
    const broker = await this.#session.coordinator(keyTypes.group, this.#name);
    await this.#session.send(apis.offsetCommit, request, { broker, version: 9 });
  }

  /** A move to or from a broker that is down stays in progress, and a later request may cancel it. */
  async #reassign(indexes = this.#choose.some(partitionIndexes, 3)): Promise<void> {
    const partitions = indexes.map((partitionIndex) => ({
      partitionIndex,
      replicas: this.#target(partitionIndex),
    }));
    const request = {
      topics: [{ name: this.#name, partitions }],
      allowReplicationFactorChange: this.#choose.mostly(true, false),
    };
    await this.#session.send(apis.alterPartitionReassignments, request, this.#anyBroker());
    await this.#awaitReplicas();
  }

  async #elect(): Promise<void> {
    const topicPartitions = [{ topic: this.#name, partitions: this.#choose.some(partitionIndexes, 4) }];
    await this.#session.send(
      apis.electLeaders,
      { electionType: Number(this.#choose.chance(0.3)), topicPartitions },
      this.#anyBroker(),
    );
    await this.#awaitReplicas();
  }

  /** Nothing is created, because Kafka places replicas at random. */
  async #validateCreation(): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: this.#choose.some(brokerIds, 2) }];
    const topics = [
      { name: this.#session.name('placed'), numPartitions: 1, replicationFactor: 2 + this.#choose.nextInt(3) },
      { name: this.#session.name('assigned'), numPartitions: -1, replicationFactor: -1, assignments },
    ];
    const options = { timeoutMs, validateOnly: true };
    await this.#session.send(apis.createTopics, { topics, ...options }, { ...this.#anyBroker(), version: 4 });
    const grown = [{ name: this.#name, count: partitionIndexes.length + 1 }];
    await this.#session.send(apis.createPartitions, { topics: grown, ...options }, this.#anyBroker());
  }

  /** Waits until the running replicas are in sync and the possible moves are complete, and describes the result. */
  async #awaitReplicas(): Promise<void> {
    const [session, name] = [this.#session, this.#name];
    const isRunning = (id: number): boolean => session.brokers.includes(id);
    const request = { topics: [{ name }] };
    const { topics } = await session.until(apis.metadata, request, (found) =>
      found.topics[0]!.partitions.every(({ leaderId, replicaNodes, isrNodes }) =>
        leaderId < 0
          ? !replicaNodes.every(isRunning)
          : replicaNodes.every((id) => isRunning(id) === isrNodes.includes(id)),
      ),
    );
    const offline = topics[0]!.partitions.filter(({ leaderId }) => leaderId < 0).map((one) => one.partitionIndex);
    const listing = { topics: [{ name, partitionIndexes }] };
    await session.until(apis.listPartitionReassignments, listing, (found) =>
      (found.topics[0]?.partitions ?? []).every(
        ({ partitionIndex, addingReplicas }) => offline.includes(partitionIndex) || !addingReplicas.every(isRunning),
      ),
    );
    await session.settle();
    await session.send(apis.metadata, request, this.#anyBroker());
    const described = await session.send(apis.describeTopicPartitions, request, this.#anyBroker());
    const moves = await session.send(apis.listPartitionReassignments, listing, this.#anyBroker());
    this.#assignment = described!.topics[0]!.partitions.map(({ replicaNodes }) => replicaNodes);
    this.#moving = moves!.topics[0]?.partitions.map(({ partitionIndex }) => partitionIndex) ?? [];
  }

  async #describe(): Promise<void> {
    const [session, name] = [this.#session, this.#name];
    const ofTransaction = { broker: await session.coordinator(keyTypes.transaction, name) };
    await session.send(apis.describeTransactions, { transactionalIds: [name] }, ofTransaction);
    const ofGroup = { broker: await session.coordinator(keyTypes.group, name) };
    await session.send(apis.offsetFetch, { groups: [{ groupId: name, topics: null }] }, ofGroup);
    const partitions = partitionIndexes.map((partitionIndex) => ({ partitionIndex, timestamp: -1 }));
    for (const broker of session.brokers) {
      const request = { isolationLevel: this.#choose.nextInt(2), topics: [{ name, partitions }] };
      // A new leader learns its high watermark only from the next fetches of its followers.
      await session.until(
        apis.listOffsets,
        request,
        ({ topics }) => topics[0]!.partitions.every(({ errorCode }) => errorCode !== errorCodes.OFFSET_NOT_AVAILABLE),
        broker,
      );
      await session.send(apis.listOffsets, request, { broker });
      await session.send(apis.describeProducers, { topics: [{ name, partitionIndexes }] }, { broker });
      await session.send(apis.describeLogDirs, { topics: [{ topic: name, partitions: partitionIndexes }] }, { broker });
    }
  }
}
