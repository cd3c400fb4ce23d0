import { TopicAuthorizationError } from '@naru/client';
import type { AssignedPartition, TaskContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { Action } from './documents.ts';
import type { Refusal, SearchClient } from './search-client.ts';

/** A transform that routes by time creates new indexes without end. */
export const indexesMax = 10_000;

const partitionsKey = (topic: string): string => `naru_partitions:${topic}`;

/** Notes the ids and sizes of topics in their indexes. Versions and ids that are made of offsets fit only one log. */
export class IndexOrigins {
  readonly #client: SearchClient;
  readonly #context: TaskContext<unknown>;
  readonly #topicIds = new Map<string, string | undefined>();
  /** The topics that were checked, by index. */
  readonly #checked = new Map<string, Set<string>>();

  constructor(client: SearchClient, context: TaskContext<unknown>) {
    this.#client = client;
    this.#context = context;
  }

  open(partitions: readonly AssignedPartition[]): void {
    for (const { topic, topicId } of partitions) this.#topicIds.set(topic, topicId);
    this.#checked.clear();
  }

  /** Throws if an index was filled from an earlier topic. A new index exists only after the actions are written. */
  async check(actions: readonly Action[], areWritten: boolean): Promise<void> {
    if (this.#checked.size >= indexesMax) this.#checked.clear();
    const missing = new Set<string>();
    for (const { index, record } of actions) {
      const { topic } = record.origin;
      if (this.#checked.get(index)?.has(topic) || missing.has(index)) continue;
      const isNoted = await this.#note(index, topic);
      if (isNoted || areWritten) this.#checked.set(index, (this.#checked.get(index) ?? new Set<string>()).add(topic));
      else missing.add(index);
      if (isNoted || !areWritten) continue;
      this.#context.log.warn(
        { index, topic },
        "the topic's id cannot be noted in the mapping, so a new topic would not be noticed",
      );
    }
  }

  /** A repeated record may be older than its document. Throws if the version is the offset of another partition. */
  async checkOutdated(refusals: readonly Refusal[]): Promise<void> {
    const places = new Map<string, { readonly ends: readonly bigint[] | undefined; readonly noted: unknown }>();
    for (const { action, reason } of refusals) {
      const { index, record } = action;
      const { topic, partition, offset } = record.origin;
      const place = places.get(`${index} ${topic}`) ?? {
        ends: await this.#endsOf(topic),
        noted: (await this.#client.metaOf(index))?.[partitionsKey(topic)],
      };
      places.set(`${index} ${topic}`, place);
      const { ends, noted = ends?.length } = place;
      if (ends === undefined) continue;
      const version = BigInt(/current version \[(\d+)\]/.exec(reason)?.[1] ?? 0);
      if (noted === ends.length && version < (ends[partition] ?? 0n)) continue;
      const cause = noted === ends.length ? 'another partition or topic has written it' : 'partitions were added';
      throw new ConnectError(
        `the record at offset ${offset} of ${topic}-${partition} would be skipped, because its document in the index ` +
          `${index} has a higher version and ${cause}: set external.version.enable=false`,
      );
    }
  }

  /** Returns undefined if the worker's client lacks the permissions of the connector's consumer. */
  async #endsOf(topic: string): Promise<bigint[] | undefined> {
    const admin = this.#context.client.admin();
    const ranges = await admin
      .fetchTopicOffsets(topic)
      .catch((error) => (error instanceof TopicAuthorizationError ? undefined : Promise.reject(error)))
      .finally(() => admin.close());
    return ranges?.sort((a, b) => a.partition - b.partition).map(({ high }) => high);
  }

  async #note(index: string, topic: string): Promise<boolean> {
    const [key, topicId] = [`naru_topic_id:${topic}`, this.#topicIds.get(topic)];
    const meta = topicId === undefined ? undefined : await this.#client.metaOf(index);
    if (meta === undefined) return false;
    if ((meta[key] ?? topicId) !== topicId)
      throw new ConnectError(
        `the index ${index} has the offsets of an earlier topic ${topic}: delete the index, name another one in ` +
          'topic.index.map, or set external.version.enable=false to overwrite its documents',
      );
    if (meta[partitionsKey(topic)] !== undefined) return true;
    const count = (await this.#endsOf(topic))?.length;
    return (
      (await this.#client.setMeta(index, { ...meta, [key]: topicId, [partitionsKey(topic)]: count })) || key in meta
    );
  }
}
