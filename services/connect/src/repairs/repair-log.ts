import { type Admin, type Consumer, type ConsumerRecord, type Producer, TopicAuthorizationError } from '@naru/client';
import type { Repair } from '../api/repairs.ts';
import { coalesced } from '../offsets/store.ts';
import { isTopicName, unlessDefault } from '../plugins/topic-settings.ts';
import type { TaskScope } from '../tasks/task.ts';
import { ensureTopic, partitionCount } from '../tasks/topics.ts';
import { fieldsIn, isCounts, isTexts } from './stored-json.ts';

type Scope = Pick<TaskScope, 'client' | 'environment' | 'log'>;

const pollMs = 50;
/** Each refusal is an entry in the audit log of a broker. */
const forbiddenMs = 60_000;

/**
 * Sinks up to 0.9.1 would take an automatic repair for an operator's, and delete rows that they do not own. They skip
 * a record without `start`, and with a key of its own, compaction leaves them the last repair that they understand.
 */
export function recordOf(repair: Repair): { key: string; value: string } {
  if (!repair.isAutomatic) return { key: repair.topic, value: JSON.stringify(repair) };
  const { start, ...rest } = repair;
  return { key: `${repair.topic} automatic`, value: JSON.stringify({ ...rest, automaticStart: start }) };
}

/** Returns undefined unless the text is an announcement. */
export function parseRepair(text: string): Repair | undefined {
  const { automaticStart, ...rest } = fieldsIn(text);
  const fields: Record<string, unknown> = { start: automaticStart, ...rest };
  const { topic, topicId = '', id, connector, tables, start, end = [], removalId = 0 } = fields;
  const isValid = [[topic, topicId, connector], tables].every(isTexts) && [[id, removalId], start, end].every(isCounts);
  return isValid && isTopicName(topic as string) ? (fields as unknown as Repair) : undefined;
}

/**
 * The compacted topic in which sources announce repairs to sinks. Markers in the topics of the tables would reach
 * consumers that do not know them, and could not overtake a record on which a sink is stuck.
 */
export class RepairLog {
  readonly topic: string;
  /** Whether the worker's user may not read the topic. */
  isForbidden = false;
  readonly #scope: Scope;
  readonly #admin: Admin;
  readonly #repairs = new Map<string, Repair>();
  /** The announcements whose topic has not been compared with its id yet. */
  readonly #unchecked: Repair[] = [];
  readonly #catchUp = coalesced(() => this.#readUnlessForbidden());
  #consumer: Consumer | undefined;
  #producer: Producer | undefined;
  #retryAtMs = 0;

  constructor(scope: Scope) {
    this.topic = scope.environment.settings['repair.storage.topic'];
    this.#scope = scope;
    this.#admin = scope.client.admin();
  }

  /** Returns the last repair of each topic, including all that were announced before the call. */
  async latest(): Promise<ReadonlyMap<string, Repair>> {
    await this.#catchUp();
    return this.#repairs;
  }

  async announce(repair: Repair): Promise<void> {
    const { client, environment } = this.#scope;
    await ensureTopic(this.#admin, {
      name: this.topic,
      partitions: 1,
      replicationFactor: unlessDefault(environment.settings['offset.storage.replication.factor']),
      configs: { 'cleanup.policy': 'compact' },
    });
    this.#producer ??= client.producer({ lingerMs: 0 });
    await this.#producer.send({ topic: this.topic, partition: 0, ...recordOf(repair) });
  }

  async #readUnlessForbidden(): Promise<void> {
    const { clock } = this.#scope.environment.runtime;
    if (this.isForbidden && clock.monotonicMs() < this.#retryAtMs) return;
    try {
      if ((await partitionCount(this.#admin, this.topic)) !== undefined) await this.#readToEnd();
      this.isForbidden = false;
    } catch (error) {
      if (!(error instanceof TopicAuthorizationError)) throw error;
      this.isForbidden = true;
      this.#retryAtMs = clock.monotonicMs() + forbiddenMs;
    }
  }

  async #readToEnd(): Promise<void> {
    const partition = { topic: this.topic, partition: 0 };
    if (this.#consumer === undefined) {
      this.#consumer = this.#scope.client.consumer({ autoOffsetReset: 'earliest' });
      this.#consumer.assign([partition]);
    }
    const consumer = this.#consumer;
    const end = (await this.#admin.listOffsets([{ ...partition, spec: 'latest' }]))[0]?.offset ?? 0n;
    // The topic has been created again.
    if ((await consumer.position(partition)) > end) consumer.seekToBeginning([partition]);
    await this.#check();
    while ((await consumer.position(partition)) < end) {
      for (const record of await consumer.poll(pollMs)) this.#parse(record);
      await this.#check();
    }
  }

  #parse({ value, offset }: ConsumerRecord): void {
    const repair = value && parseRepair(String(value));
    if (repair) this.#unchecked.push(repair);
    else if (value) this.#scope.log.warn({ topic: this.topic, offset }, 'skipped a record that is not a repair');
  }

  /** The offsets mean nothing in a topic that was created again, or in the copy that a mirror has made. */
  async #check(): Promise<void> {
    if (this.#unchecked.length === 0) return;
    const topics = await this.#admin.describeTopics([...new Set(this.#unchecked.map(({ topic }) => topic))]).settled();
    const ids = new Map(topics.map((one) => [one.name, 'topicId' in one ? one.topicId : undefined]));
    for (const repair of this.#unchecked.splice(0)) {
      const topicId = ids.get(repair.topic);
      const isForeign = topicId && repair.topicId && topicId !== repair.topicId;
      if (!isForeign && repair.id >= (this.#repairs.get(repair.topic)?.id ?? 0))
        this.#repairs.set(repair.topic, repair);
    }
  }
}
