import { TopicAuthorizationError } from '@naru/client';
import { groupBy } from '@naru/runtime';
import type { AssignedPartition } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { KeyedContext } from '../../api/keyed-sink.ts';
import type { Action } from './documents.ts';
import { keyAt, keysAt } from './logged-keys.ts';
import type { Refusal, SearchClient } from './search-client.ts';

/** A transform that routes by time creates new indexes without end. */
export const indexesMax = 10_000;

const idKey = (topic: string): string => `naru_topic_id:${topic}`;
const partitionsKey = (topic: string): string => `naru_partitions:${topic}`;

const placeOf = ({ index, record: { origin } }: Action): string => `${index} ${origin.topic} ${origin.partition}`;
const documentOf = (action: Action): string => `${placeOf(action)} ${action.id}`;

/** Notes the ids and sizes of topics in their indexes. Versions and ids that are made of offsets fit only one log. */
export class IndexOrigins {
  readonly #client: SearchClient;
  readonly #context: KeyedContext<unknown>;
  readonly #topicIds = new Map<string, string | undefined>();
  /** The topics that were checked, by index. */
  readonly #checked = new Map<string, Set<string>>();

  constructor(client: SearchClient, context: KeyedContext<unknown>) {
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
    const open = new Set<string>();
    for (const { index, record } of actions) {
      const { topic } = record.origin;
      if (this.#checked.get(index)?.has(topic) || open.has(`${index} ${topic}`)) continue;
      const isNoted = await this.#note(index, topic);
      const isSettled = isNoted || (isNoted === false && areWritten);
      if (isSettled) this.#checked.set(index, (this.#checked.get(index) ?? new Set<string>()).add(topic));
      else open.add(`${index} ${topic}`);
      if (isNoted || !isSettled) continue;
      this.#context.log.warn(
        { index, topic },
        "the topic's id cannot be noted in the mapping, so a new topic would not be noticed",
      );
    }
  }

  /** A repeated record may be older than its document. Throws if the version may be the offset of another partition. */
  async checkOutdated(refusals: readonly Refusal[], actions: readonly Action[]): Promise<void> {
    const outdated = refusals.filter(({ kind }) => kind === 'outdated');
    if (outdated.length === 0) return;
    const last = new Map(actions.map((action) => [documentOf(action), action]));
    // A later record of the same document replaces an earlier one anyway.
    const final = outdated.filter(({ action }) => last.get(documentOf(action)) === action);
    for (const group of groupBy(final, ({ action }) => placeOf(action)).values()) await this.#checkPlace(group);
  }

  /** The refusals have one index and one partition. */
  async #checkPlace(refusals: readonly Refusal[]): Promise<void> {
    const { index, record } = (refusals[0] as Refusal).action;
    const { topic, partition } = record.origin;
    const [ends, meta = {}] = [await this.#endsOf(topic), await this.#client.metaOf(index)];
    if (ends === undefined) return;
    const hasGrown = (meta[partitionsKey(topic)] ?? ends.length) !== ends.length;
    const isShared = Object.keys(meta).some((key) => key.startsWith(idKey('')) && key !== idKey(topic));
    const end = ends[partition] ?? 0n;
    const versionOf = ({ reason }: Refusal): bigint => BigInt(/current version \[(\d+)\]/.exec(reason)?.[1] ?? 0);
    // The version is from this partition if the record at that offset has the same key.
    const keys =
      (hasGrown || isShared) && (await keysAt(this.#context, { topic, partition }, refusals.map(versionOf), end));
    const offset = refusals.find((one) =>
      keys ? !keys.has(keyAt(versionOf(one), one.action.record)) : versionOf(one) >= end,
    )?.action.record.origin.offset;
    if (offset === undefined) return;
    const cause = hasGrown ? 'partitions were added' : 'another partition or topic has written it';
    throw new ConnectError(
      `the record at offset ${offset} of ${topic}-${partition} would be skipped, because its document in the index ` +
        `${index} has a higher version and ${cause}: set external.version.enable=false`,
    );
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

  /** Returns whether the note is there. It is undefined after writing it, because another task can overwrite it. */
  async #note(index: string, topic: string): Promise<boolean | undefined> {
    const [key, topicId] = [idKey(topic), this.#topicIds.get(topic)];
    const meta = topicId === undefined ? undefined : await this.#client.metaOf(index);
    if (meta === undefined) return false;
    if ((meta[key] ?? topicId) !== topicId)
      throw new ConnectError(
        `the index ${index} has the offsets of an earlier topic ${topic}: delete the index, name another one in ` +
          'topic.index.map, or set external.version.enable=false to overwrite its documents',
      );
    if (meta[partitionsKey(topic)] !== undefined) return true;
    const count = (await this.#endsOf(topic))?.length;
    if (key in meta && count === undefined) return true;
    const isSet = await this.#client.setMeta(index, { ...meta, [key]: topicId, [partitionsKey(topic)]: count });
    return isSet ? undefined : key in meta;
  }
}
