import { createHash } from 'node:crypto';
import { type Admin, TopicAuthorizationError, type TopicDescription } from '@naru/client';
import type { SourceContext } from '../../api/connector.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { PluginConfig } from '../../api/plugin.ts';
import { existingTopics, type Flow, offsetsAt, type TopicPair } from './flow.ts';
import type { OffsetSync, OffsetSyncs } from './offset-syncs.ts';
import { failureOf, manual, type Problem, withoutFailing } from './problems.ts';
import type { sourceSettings } from './source-settings.ts';
import { TargetLimits } from './target-limits.ts';
import { settingsOf, TopicSync } from './topic-sync.ts';

export type MirrorContext = SourceContext<PluginConfig<typeof sourceSettings>>;

/** A partition that a task copies. */
export interface Copy {
  /** The source partition, in the format of MirrorMaker 2. */
  readonly from: { readonly cluster: string; readonly partition: number; readonly topic: string };
  readonly pair: TopicPair;
  readonly sync: OffsetSync;
  /** Whether the task has copied an earlier topic of this name. */
  readonly isSuccessor: boolean;
  /** Whether the consumer reads the partition. Otherwise the next refresh tries to continue at `next`. */
  isRead: boolean;
  /** The offset at which copying continues. */
  next?: bigint;
  /** The offset at which a restart would continue after all yielded items are committed. */
  yielded?: bigint | undefined;
  lag?: bigint | undefined;
  /** The number of yielded records that are not yet acknowledged. */
  unwritten: number;
  /** The average size of the recent records without compression, or 0. */
  recordBytes: number;
  /** Why the last attempt to copy the record at `next` has failed. */
  problem?: Problem | undefined;
}

/** Finds the partitions of a task, and prepares their copies. A topic that fails does not hold back the others. */
export class Copies {
  /** Keeps partitions that are no longer read, because a broker with stale metadata can omit a topic once. */
  readonly all = new Map<string, Copy>();
  /** By the names of the topics in the source. */
  readonly limits = new Map<string, TargetLimits>();
  /** The topics that the last refresh could not prepare. */
  failures: Problem[] = [];
  /** The topics whose settings the last attempt could not copy. */
  unsynced: Problem[] = [];
  /** The topics of this task that the source had at the last refresh. */
  listed = new Set<string>();
  readonly #flow: Flow;
  readonly #context: MirrorContext;
  readonly #topics: TopicSync;
  readonly #syncs: OffsetSyncs;
  /** Has the credentials of the task's producer. Undefined if it cannot tell what the producer may write. */
  #writer: Admin | undefined;

  constructor(flow: Flow, context: MirrorContext, syncs: OffsetSyncs) {
    this.#flow = flow;
    this.#context = context;
    this.#topics = new TopicSync(flow, context);
    this.#syncs = syncs;
    // A transform may send the records to other topics.
    if (context.properties.transforms?.trim()) return;
    const security = Object.entries(context.producerSettings ?? {}).filter(([key]) =>
      /^(security|sasl|ssl)\./.test(key),
    );
    this.#writer = security.length > 0 ? context.client.admin(Object.fromEntries(security)) : flow.target;
  }

  /** Returns the partitions that can be copied now. */
  async refresh(): Promise<Copy[]> {
    const selected = await this.#flow.selectedTopics();
    const topics = selected.filter(({ name, partitions }) => this.#ownPartitions(name, partitions.length).length > 0);
    const failures: Problem[] = [];
    const ready = await withoutFailing(
      topics,
      (some) => this.#prepare(some),
      ({ name }, error) => failures.push(failureOf('topic', 'topics cannot be copied', name, error)),
    );
    this.failures = failures;
    this.listed = new Set(topics.map(({ name }) => name));
    return ready;
  }

  /** The producer waits without end for a deleted copy. The task then waits too, and never reaches its refresh. */
  async restoreAwaited(): Promise<void> {
    const names = new Set(
      [...this.all.values()].filter(({ unwritten }) => unwritten > 0).map(({ from }) => from.topic),
    );
    await this.#topics.create([...(await existingTopics(this.#flow.source, [...names])).values()]);
  }

  /** The task of a topic's first partition copies its changed settings. */
  async syncSettings(): Promise<void> {
    const firsts = [...this.all.values()].filter(({ from, isRead }) => isRead && from.partition === 0);
    const unsynced: Problem[] = [];
    await withoutFailing(
      firsts.map(({ from }) => from.topic),
      (topics) => this.updateLimits(topics).then(() => []),
      (topic, error) => unsynced.push(failureOf('settings', 'the settings of topics cannot be copied', topic, error)),
    );
    this.unsynced = unsynced;
  }

  /** Copies the current settings of the topics `changed`, and reads the limits of the copies of `topics`. */
  async updateLimits(topics: readonly string[], changed = topics): Promise<void> {
    const { config, producerSettings = {} } = this.#context;
    if (config['sync.topic.configs.enabled']) await this.#topics.copySettings(changed, 'all');
    const names = topics.map((topic) => this.#flow.targetName(topic));
    const settings = await settingsOf(this.#flow.target, names);
    for (const topic of topics)
      this.limits.set(topic, new TargetLimits(settings.get(this.#flow.targetName(topic)) ?? [], producerSettings));
  }

  /** A partition belongs to the same task whatever other topics exist, so new topics need no rebalance. */
  #ownPartitions(topic: string, count: number): number[] {
    const { task, taskCount } = this.#context;
    const first = createHash('sha256').update(topic).digest().readUInt32BE();
    return [...Array(count).keys()].filter((partition) => (first + partition) % taskCount === task);
  }

  async #prepare(topics: readonly TopicDescription[]): Promise<Copy[]> {
    const pairs = [...(await this.#topics.create(topics))];
    await this.#checkWritable(pairs.map(({ target }) => target));
    const all = pairs.flatMap((pair) =>
      this.#ownPartitions(pair.source, pair.partitions).map((partition) => this.#copyOf(pair, partition)),
    );
    const copies = this.#withLeader(all, topics);
    const added = copies.filter(({ isRead }) => !isRead);
    await this.#topics.copySettings([...new Set(added.map(({ from }) => from.topic))], 'limits');
    // A client may have caused the brokers to create the copy with their default retention.
    const firsts = added.filter(({ from }) => from.partition === 0).map(({ from }) => from.topic);
    const names = pairs.map(({ source }) => source);
    await this.updateLimits(names, firsts);
    await this.#locate(added);
    return copies;
  }

  /** The search for the offsets of a partition without a leader would keep all others waiting. */
  #withLeader(copies: readonly Copy[], topics: readonly TopicDescription[]): Copy[] {
    const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]));
    return copies.filter((copy) => {
      const { topic, partition } = copy.from;
      if (copy.isRead || partitionsOf.get(topic)?.[partition]?.leader !== undefined) return true;
      const headline = 'partitions have no leader in the source, so they cannot be copied yet';
      copy.problem ??= { kind: 'offline', headline, place: `${topic}-${partition}`, steps: [] };
      return false;
    });
  }

  /** A missing permission would fail the producer, and with it the whole task. */
  async #checkWritable(names: readonly string[]): Promise<void> {
    const denied = await this.#writer?.unwritableTopics(names).catch((err) => {
      this.#context.log.info({ err }, 'the permissions to write cannot be checked in advance');
      this.#writer = undefined;
    });
    if (denied?.[0] !== undefined) throw new TopicAuthorizationError(`the producer may not write to ${denied[0]}`);
  }

  #copyOf(pair: TopicPair, partition: number): Copy {
    const from = { cluster: this.#context.config['source.cluster.alias'], partition, topic: pair.source };
    const known = this.all.get(partitionKey(from));
    if (known?.pair.topicIds === pair.topicIds) return known;
    const copy = {
      from,
      pair,
      sync: this.#syncs.of(pair, partition),
      isSuccessor: known !== undefined,
      isRead: false,
      unwritten: 0,
      recordBytes: 0,
    };
    this.all.set(partitionKey(from), copy);
    return copy;
  }

  /** Decides where each partition continues, and reports what lies between. */
  async #locate(copies: readonly Copy[]): Promise<void> {
    const { config, offsets } = this.#context;
    const partitions = copies.map(({ from }) => from);
    const startOf = await offsetsAt(this.#flow.source, partitions, 'earliest');
    const endOf = await offsetsAt(this.#flow.source, partitions, 'latest');
    const firstOf = config['source.consumer.auto.offset.reset'] === 'latest' ? endOf : startOf;
    for (const copy of copies) {
      const { from, pair, next, isSuccessor } = copy;
      const { offset, topicIds = pair.topicIds } = offsets.get(from) ?? {};
      const wanted = next ?? (offset === undefined || offset === null ? firstOf(from) : BigInt(offset) + 1n);
      const [start, end] = [startOf(from), endOf(from)];
      const isNew = next === undefined && (isSuccessor || topicIds !== pair.topicIds);
      if (isNew) reportGap(this.#context, 'recreated', copy, `(topic ids ${pair.topicIds})`);
      else if (wanted < start) reportGap(this.#context, 'deleted', copy, `offsets ${wanted} to ${start - 1n}`);
      else if (wanted > end) reportGap(this.#context, 'truncated', copy, `from offset ${wanted} to ${end}`);
      if (next === undefined && !isNew) copy.yielded = wanted;
      copy.next = isNew || wanted < start || wanted > end ? start : wanted;
    }
  }
}

const compare = 'compare the topic with `naru verify`';

/** What a copy lacks or has changed, and what to do. */
const gaps = {
  deleted: [
    'the source deleted records before they were copied',
    'raise the retention of the source until the mirror has caught up',
  ],
  recreated: [
    'a topic or its copy was created again, so records that only the earlier one had are missing; copying starts again at the beginning',
    compare,
  ],
  truncated: [
    'the source was truncated, so the copy has records that the source has lost, and may repeat others',
    compare,
  ],
  vanished: [
    'a topic was deleted or hidden from the mirror before all its records were copied',
    'if the topic still exists, allow the mirror to describe and read it',
  ],
  timestamps: ['records get new timestamps, because they have none', compare],
  changed: ['errors.tolerance lets records lose their timestamps, or bytes of the names of their headers', compare],
} as const;

export function reportGap({ warnings }: MirrorContext, id: keyof typeof gaps, { from }: Copy, detail = ''): void {
  const [message, advice] = gaps[id];
  warnings?.reportGap({
    id,
    message,
    place: `${from.topic}-${from.partition} ${detail}`.trim(),
    steps: [manual(advice)],
  });
}
