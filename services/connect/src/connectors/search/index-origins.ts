import type { AssignedPartition, TaskContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { Action } from './documents.ts';
import type { SearchClient } from './search-client.ts';

/** A transform that routes by time creates new indexes without end. */
export const indexesMax = 10_000;

/** Notes the ids of topics in their indexes, because versions and ids that are made of offsets fit only one topic. */
export class IndexOrigins {
  readonly #client: SearchClient;
  readonly #log: TaskContext<unknown>['log'];
  readonly #topicIds = new Map<string, string | undefined>();
  /** The topics that were checked, by index. */
  readonly #checked = new Map<string, Set<string>>();

  constructor(client: SearchClient, log: TaskContext<unknown>['log']) {
    this.#client = client;
    this.#log = log;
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
      this.#log.warn(
        { index, topic },
        "the topic's id cannot be noted in the mapping, so a new topic would not be noticed",
      );
    }
  }

  async #note(index: string, topic: string): Promise<boolean> {
    const [key, topicId] = [`naru_topic_id:${topic}`, this.#topicIds.get(topic)];
    const meta = topicId === undefined ? undefined : await this.#client.metaOf(index);
    if (meta === undefined) return false;
    if (meta[key] === undefined) return this.#client.setMeta(index, { ...meta, [key]: topicId });
    if (meta[key] === topicId) return true;
    throw new ConnectError(
      `the index ${index} has the offsets of an earlier topic ${topic}: delete the index, name another one in ` +
        'topic.index.map, or set external.version.enable=false to overwrite its documents',
    );
  }
}
