import { Client, type Consumer, KafkaError, type Producer } from '@naru/client';
import { sleep } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import type { History } from './history.ts';
import type { ProducerParameters } from './parameters.ts';
import type { RunLog } from './run-log.ts';
import { Violation } from './violation.ts';
import type { World } from './world.ts';

interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/**
 * After this many events the producers send at a reduced rate, while the faults continue. Another seed is more likely
 * to find a bug than more of the same load.
 */
const fullLoadEvents = 96_000;
const reducedLoad = 1 / 6;

/** The maximum number of in-flight sends of a producer. More would only fill memory while the cluster is down. */
const openSendsMax = 200;
/**
 * The corresponding limit after the faults. On a slow network 200 large records may take longer than their timeout, so
 * that none would ever be acknowledged.
 */
const openSendsMaxInPeace = 10;

/** Producers and consumers that use the SDK, each on its own machine, until the run stops them. */
export class Workload {
  readonly #world: World;
  readonly #history: History;
  readonly #runLog: RunLog;
  readonly #random: SeededRandom;
  readonly #partitions: readonly TopicPartition[];
  readonly #producers: Producer[] = [];
  readonly #clients: Client[] = [];
  #isSending = true;
  #isPaused = false;
  #openSendsMax = openSendsMax;
  #isReading = true;
  #open = 0;
  /** The first error of a background loop that must not fail. */
  failure: unknown;

  constructor(world: World, history: History, runLog: RunLog) {
    this.#world = world;
    this.#history = history;
    this.#runLog = runLog;
    this.#random = world.sim.random.fork('workload');
    this.#partitions = world.parameters.topics.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition })),
    );
  }

  get partitions(): readonly TopicPartition[] {
    return this.#partitions;
  }

  /** Sends without a result. */
  get openSends(): number {
    return this.#open;
  }

  async createTopics(): Promise<void> {
    const admin = this.client('admin').admin({ 'default.api.timeout.ms': 20_000 });
    for (const topic of this.#world.parameters.topics) await this.#createTopic(admin, topic);
    await admin.close();
  }

  async #createTopic(admin: ReturnType<Client['admin']>, topic: World['parameters']['topics'][number]): Promise<void> {
    for (;;) {
      const [outcome] = await admin
        .createTopics([
          {
            name: topic.name,
            partitions: topic.partitions,
            replicationFactor: topic.replicas,
            configs: {
              'min.insync.replicas': topic.minInSync,
              'flush.before.ack': topic.flushBeforeAck,
              ...this.#world.parameters.backup?.topicSettings,
            },
          },
        ])
        .settled();
      // An earlier attempt may have created the topic although its response was lost. A new cluster may not have all
      // its brokers yet.
      if (outcome?.error === undefined || outcome.error.code === 36) return;
      this.#runLog.write('admin', `${topic.name}: ${outcome.error.message}`);
      await sleep(this.#world.node('admin').runtime.timers, 200);
    }
  }

  start(): void {
    const { parameters } = this.#world;
    for (const [index, producer] of parameters.producers.entries())
      this.#background(this.#produce(index + 1, producer));
    for (let id = 1; id <= parameters.consumers; id++) this.#background(this.#consume(`k${id}`));
    if (parameters.queue === undefined) this.#background(this.#watchEnds());
  }

  /** Stops new sends; those in flight continue. */
  pauseSending(): void {
    this.#isPaused = true;
  }

  /** Resumes sending after the faults, with fewer sends in flight. */
  resumeSending(): void {
    this.#isPaused = false;
    this.#openSendsMax = openSendsMaxInPeace;
  }

  async close(): Promise<void> {
    this.#isSending = false;
    this.#isReading = false;
    await Promise.all(this.#clients.splice(0).map((client) => client.close({ timeoutMs: 0 })));
  }

  client(host: string): Client {
    const client = new Client({
      'bootstrap.servers': this.#world.bootstrapServers,
      runtime: this.#world.node(host).runtime,
    });
    this.#clients.push(client);
    return client;
  }

  #background(loop: Promise<void>): void {
    loop.catch((error: unknown) => {
      this.failure ??= error;
    });
  }

  async #produce(
    id: number,
    { isIdempotent, meanIntervalMs, burst, recordBytesMax, settings }: ProducerParameters,
  ): Promise<void> {
    const { sim } = this.#world;
    const random = this.#random.fork(`producer ${id}`);
    const producer = this.client(`p${id}`).producer({ acks: 'all', 'enable.idempotence': isIdempotent, ...settings });
    this.#producers.push(producer);
    const { timers } = this.#world.node(`p${id}`).runtime;
    let open = 0;
    while (this.#isSending) {
      for (let index = 0; index < burst && open < this.#openSendsMax && !this.#isPaused; index++) {
        const to = this.#partitions[random.nextInt(this.#partitions.length)] as TopicPartition;
        const send = this.#history.begin(id, to.topic, to.partition, random.nextInt(recordBytesMax + 1), sim.nowMs);
        open++;
        this.#open++;
        const key = this.#world.parameters.queue?.keyConcurrency && random.chance(0.9) ? `${random.nextInt(12)}` : null;
        producer.send({ ...to, key, value: Buffer.from(send.payload) }, (error, metadata) => {
          open--;
          this.#open--;
          try {
            if (error === null) this.#history.acked(send, Number(metadata?.offset), sim.nowMs);
            else this.#history.failed(send, error.outcome === 'definite', error.message, sim.nowMs);
          } catch (violation) {
            // The producer would only log an error of its callback.
            this.failure ??= violation;
          }
        });
      }
      const load = sim.eventCount < fullLoadEvents ? 1 : reducedLoad;
      await sleep(timers, random.delayMs({ minMs: 0.5, meanMs: (meanIntervalMs * burst) / load }));
    }
  }

  async #consume(host: string): Promise<void> {
    const { hasOperations, brokers } = this.#world.parameters;
    const nearest = hasOperations ? { 'client.rack': `rack-${1 + this.#random.fork(host).nextInt(brokers)}` } : {};
    const consumer = this.client(host).consumer({
      ...nearest,
      'auto.offset.reset': 'earliest',
      'request.timeout.ms': 3_000,
    });
    consumer.assign(this.#partitions);
    while (this.#isReading) await this.poll(consumer, host, 1_000);
  }

  /** Polls once and records the result. Transient errors are ignored, and the caller polls again. */
  async poll(consumer: Consumer, host: string, timeoutMs: number): Promise<number> {
    try {
      const records = await consumer.poll(timeoutMs);
      for (const { topic, partition, offset, value, leaderEpoch } of records) {
        this.#history.polled({ consumer: host, topic, partition, offset: Number(offset), value, leaderEpoch });
      }
      return records.length;
    } catch (error) {
      if (!this.#isReading) return 0;
      if (!(error instanceof KafkaError)) throw error;
      this.#runLog.write(host, `poll: ${error.name} ${error.message}`);
      // Records that a consumer has read must never disappear, and retention deletes nothing in these runs.
      if (/LogTruncation|OffsetOutOfRange|Corrupt/.test(error.name))
        throw new Violation('C8', `${host}: ${error.message}`);
      await sleep(this.#world.node(host).runtime.timers, 50);
      return 0;
    }
  }

  /** Requests the latest offsets repeatedly (C10). */
  async #watchEnds(): Promise<void> {
    const { sim } = this.#world;
    const { timers } = this.#world.node('admin').runtime;
    const consumer = this.client('admin').consumer({ 'default.api.timeout.ms': 2_000, 'request.timeout.ms': 1_000 });
    while (this.#isReading) {
      await sleep(timers, 100 + this.#random.nextInt(300));
      const invokedMs = sim.nowMs;
      try {
        for (const { topic, partition, offset } of await consumer.endOffsets(this.#partitions)) {
          this.#history.latestOffset('admin', topic, partition, Number(offset), invokedMs);
        }
      } catch (error) {
        if (error instanceof Violation || !(error instanceof KafkaError)) throw error;
      }
    }
  }
}
