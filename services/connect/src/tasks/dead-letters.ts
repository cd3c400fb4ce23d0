import type { ConsumerRecord, Producer } from '@naru/client';
import { consumedValue } from '../api/consumed-value.ts';
import { ConnectError } from '../api/errors.ts';
import type { TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { unlessDefault } from '../plugins/topic-settings.ts';
import type { StageFailure } from './pipeline.ts';
import { counter, patientProducer, type TaskScope } from './task.ts';
import { ensureTopic } from './topics.ts';

/** The error's texts must not make a record too large for the queue. */
const textLengthMax = 8_192;

/** The origin of a sink record. With a dead letter queue, it also holds the consumed bytes, hidden from the sink. */
export class Origin implements TopicOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
  readonly #raw: ConsumerRecord | undefined;
  readonly #value: Buffer | null | undefined;
  #isSkipped = false;

  constructor(raw: ConsumerRecord, keepsBytes: boolean, showsValue = false) {
    this.topic = raw.topic;
    this.partition = raw.partition;
    this.offset = raw.offset;
    this.#raw = keepsBytes ? raw : undefined;
    this.#value = showsValue ? raw.value : undefined;
  }

  get [consumedValue](): Buffer | null | undefined {
    return this.#value;
  }

  /** Undoes what a plugin has changed. */
  resetTo({ topic, partition, offset }: ConsumerRecord): this {
    const isChanged = this.topic !== topic || this.partition !== partition || this.offset !== offset;
    if (isChanged && !Object.isFrozen(this)) Object.assign(this, { topic, partition, offset });
    return this;
  }

  /** Calls `skip` only once for a record, so that a repeated `put` does not write a second dead letter. */
  static skipOnce(origin: TopicOffset, skip: (raw: ConsumerRecord | undefined) => void): void {
    if (!(#raw in origin)) throw new ConnectError('errors.report needs a record with the origin that put has received');
    if (!origin.#isSkipped) skip(origin.#raw);
    origin.#isSkipped = true;
  }
}

/** Writes skipped records unchanged to `errors.deadletterqueue.topic.name`. */
export class DeadLetters {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #topic: string;
  #producer: Producer | undefined;
  #failure: Error | undefined;

  /** Returns undefined if the sink has no dead letter queue. Creates the topic if it is missing. */
  static async open(scope: TaskScope<SinkPlan>): Promise<DeadLetters | undefined> {
    const { sink, clients } = scope.plan;
    const name = sink['errors.deadletterqueue.topic.name'];
    if (name === '') return undefined;
    const replicationFactor = unlessDefault(sink['errors.deadletterqueue.topic.replication.factor']);
    const admin = scope.client.admin(clients.admin);
    await ensureTopic(admin, { name, partitions: 1, replicationFactor }).finally(() => admin.close());
    return new DeadLetters(scope, name);
  }

  private constructor(scope: TaskScope<SinkPlan>, topic: string) {
    this.#scope = scope;
    this.#topic = topic;
  }

  write(raw: ConsumerRecord, failure: StageFailure): void {
    const { client, plan, spec } = this.#scope;
    this.#producer ??= client.producer({
      ...patientProducer,
      'client.id': `connector-dlq-producer-${spec.connector}-${spec.task}`,
      // The topic's limit decides. The record has fitted into its own topic, possibly compressed.
      'max.request.size': 16 * 1024 * 1024,
      ...plan.clients.producer,
    });
    this.#scope.count(counter.produced);
    const hasContext = plan.sink['errors.deadletterqueue.context.headers.enable'];
    const headers = hasContext ? [...raw.headers, ...this.#context(raw, failure)] : raw.headers;
    const timestamp = raw.timestamp < 0 ? undefined : raw.timestamp;
    this.#producer.send({ topic: this.#topic, key: raw.key, value: raw.value, timestamp, headers }, (cause) => {
      if (cause === null) return this.#scope.count(counter.deadLetters);
      this.#failure ??= new ConnectError(`the dead letter queue has refused a record: ${cause.message}`, { cause });
    });
  }

  /** Resolves when all dead letters are acknowledged. Offsets must not be committed if it throws. */
  async flush(): Promise<void> {
    await this.#producer?.flush();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #context({ topic, partition, offset }: ConsumerRecord, { at, error }: StageFailure): [string, string][] {
    const { spec, secrets } = this.#scope;
    const { message, stack } = secrets.error(error);
    return Object.entries({
      topic,
      partition,
      offset,
      'connector.name': spec.connector,
      'task.id': spec.task,
      stage: at.stage,
      'class.name': at.plugin,
      'exception.class.name': error instanceof Error ? error.name : typeof error,
      'exception.message': message,
      'exception.stacktrace': stack,
    }).map(([name, value]) => [`__connect.errors.${name}`, String(value).slice(0, textLengthMax)]);
  }
}
