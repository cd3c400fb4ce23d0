import { createHash } from 'node:crypto';
import type { Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { type SourceConnector, type SourceContext, source, type TaskClock } from '../../api/connector.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceRecord } from '../../api/record.ts';
import { clientSettings, Flow, flowDefinition, offsetsAt, type TopicPair } from './flow.ts';
import { ensureInternalTopic } from './internal-topics.ts';
import { type OffsetSync, OffsetSyncs } from './offset-syncs.ts';
import { flowSettings, replicas, seconds } from './settings.ts';
import { TopicSync, topicSyncSettings } from './topic-sync.ts';

const settings = {
  ...flowSettings,
  ...topicSyncSettings,
  'refresh.topics.enabled': { type: 'boolean', default: true, doc: 'Whether a running task looks for new topics.' },
  'refresh.topics.interval.seconds': { ...seconds, default: 30, doc: 'How often new topics and partitions are found.' },
  'sync.topic.configs.enabled': { type: 'boolean', default: true, doc: 'Whether changed topic settings are copied.' },
  'sync.topic.configs.interval.seconds': { ...seconds, default: 600, doc: 'How often topic settings are copied.' },
  'sync.topic.acls.enabled': {
    type: 'boolean',
    default: false,
    refuse: (isEnabled: boolean) => (isEnabled ? 'ACLs are not copied: create them with kafka-acls.sh' : undefined),
    doc: 'Must be false, because ACLs are not copied.',
  },
  'emit.offset-syncs.interval.seconds': { ...seconds, default: 5, doc: 'How often the offset maps are stored.' },
  'offset-syncs.topic.replication.factor': { ...replicas, doc: 'The replication factor of the topic of offset maps.' },
  'source.consumer.auto.offset.reset': {
    type: 'string',
    oneOf: ['earliest', 'latest'],
    default: 'earliest',
    doc: 'Where the copy of a partition without a stored offset starts.',
  },
  'source.consumer.isolation.level': {
    type: 'string',
    oneOf: ['read_committed', 'read_uncommitted'],
    default: 'read_committed',
    doc: 'With read_uncommitted, the records of aborted transactions are copied as ordinary records.',
  },
} as const satisfies PluginSettings;

type Context = SourceContext<PluginConfig<typeof settings>>;

const pollMs = 250;

/** Copies the topics of another cluster to the worker's cluster. */
export const MirrorSource: SourceConnector = source({
  ...flowDefinition,
  config: settings,
  tasks: (_, max) => Array.from({ length: max }, () => ({})),
  supportsExactlyOnce: (config) => config['source.consumer.isolation.level'] === 'read_committed',
  async *read(context) {
    yield* new MirrorTask(await Flow.open(context), context).read();
  },
});

/** A partition that a task copies. */
interface Copy {
  /** The source partition, in the format of MirrorMaker 2. */
  readonly from: { readonly cluster: string; readonly partition: number; readonly topic: string };
  readonly pair: TopicPair;
  readonly sync: OffsetSync;
  /** The offset after the last record that this task has read. */
  next?: bigint;
  /** Whether the task has copied an earlier topic of this name. */
  readonly isSuccessor: boolean;
}

class MirrorTask {
  readonly #flow: Flow;
  readonly #context: Context;
  readonly #topics: TopicSync;
  readonly #syncs: OffsetSyncs;
  readonly #consumer: Consumer;
  /** Keeps partitions that are no longer assigned, because a broker with stale metadata can omit a topic once. */
  readonly #copies = new Map<string, Copy>();

  constructor(flow: Flow, context: Context) {
    this.#flow = flow;
    this.#context = context;
    this.#topics = new TopicSync(flow, context);
    this.#syncs = new OffsetSyncs(context);
    this.#consumer = flow.sourceClient.consumer({
      'max.poll.records': 5_000,
      ...clientSettings(context.properties, 'source.consumer.'),
      'isolation.level': context.config['source.consumer.isolation.level'],
      'enable.auto.commit': false,
      // A reset would hide a gap or a re-created topic. The task fails instead, and `#seek` decides after its restart.
      'auto.offset.reset': 'none',
    });
  }

  async *read(): AsyncGenerator<SourceRecord[]> {
    const { config, signal, clock, log } = this.#context;
    await ensureInternalTopic(this.#flow.target, this.#syncs.topic, config['offset-syncs.topic.replication.factor']);
    await this.#syncs.load();
    const refreshSeconds = config['refresh.topics.enabled'] ? config['refresh.topics.interval.seconds'] : Infinity;
    const duties = [
      every(clock, refreshSeconds, () => this.#refresh()),
      every(clock, config['sync.topic.configs.interval.seconds'], () => this.#copySettings()),
      every(clock, config['emit.offset-syncs.interval.seconds'], () => this.#syncs.store()),
      every(clock, 1, () => this.#reportLag()),
    ];
    try {
      for (;;) {
        for (const duty of duties) await duty();
        if (this.#consumer.assignment().length === 0) await clock.sleep(pollMs);
        else yield (await this.#consumer.poll(pollMs, { signal })).map((record) => this.#copyOf(record));
      }
    } finally {
      await this.#syncs.store().catch((err) => log.warn({ err }, 'the latest offset maps were not stored'));
    }
  }

  #copyOf(record: ConsumerRecord): SourceRecord {
    const copy = this.#copies.get(partitionKey(record)) as Copy;
    const { from, pair, sync } = copy;
    const offset = Number(record.offset);
    copy.next = record.offset + 1n;
    return {
      partition: from,
      offset: { offset, topicIds: pair.topicIds },
      topic: pair.target,
      kafkaPartition: from.partition,
      key: record.key,
      value: record.value,
      timestamp: record.timestamp < 0 ? undefined : record.timestamp,
      headers: record.headers.map(([key, value]) => ({ key, value })),
      onWritten: (written) => {
        // A transform may have dropped the record or sent it elsewhere.
        if (written?.topic !== pair.target || written.partition !== from.partition) return;
        sync.map.add(offset, Number(written.offset));
        sync.isChanged = true;
      },
    };
  }

  /** A partition belongs to the same task whatever other topics exist, so new topics need no rebalance. */
  #ownPartitions(topic: string, count: number): number[] {
    const { task, taskCount } = this.#context;
    const first = createHash('sha256').update(topic).digest().readUInt32BE();
    return [...Array(count).keys()].filter((partition) => (first + partition) % taskCount === task);
  }

  async #refresh(): Promise<void> {
    const cluster = this.#context.config['source.cluster.alias'];
    const selected = await this.#flow.selectedTopics();
    const topics = selected.filter(({ name, partitions }) => this.#ownPartitions(name, partitions.length).length > 0);
    const before = new Set(this.#consumer.assignment().map(partitionKey));
    const assigned: TopicPartition[] = [];
    const added: Copy[] = [];
    for (const pair of await this.#topics.create(topics)) {
      for (const partition of this.#ownPartitions(pair.source, pair.partitions)) {
        const from = { cluster, partition, topic: pair.source };
        const key = partitionKey(from);
        const known = this.#copies.get(key);
        const copy =
          known?.pair.topicIds === pair.topicIds
            ? known
            : { from, pair, sync: this.#syncs.of(pair, partition), isSuccessor: known !== undefined };
        this.#copies.set(key, copy);
        assigned.push(from);
        if (copy !== known || !before.has(key)) added.push(copy);
      }
    }
    this.#consumer.assign(assigned);
    await this.#seek(added);
    await this.#topics.copySettings([...new Set(added.map(({ from }) => from.topic))], 'limits');
    // A client may have caused the brokers to create the copy with their default retention.
    await this.#copySettings(added.map(({ from }) => from));
  }

  async #seek(copies: readonly Copy[]): Promise<void> {
    const { config, offsets, log } = this.#context;
    const partitions = copies.map(({ from }) => from);
    const startOf = await offsetsAt(this.#flow.source, partitions, 'earliest');
    const endOf = await offsetsAt(this.#flow.source, partitions, 'latest');
    const firstOf = config['source.consumer.auto.offset.reset'] === 'latest' ? endOf : startOf;
    for (const { from, pair, next, isSuccessor } of copies) {
      const { offset, topicIds = pair.topicIds } = offsets.get(from) ?? {};
      const wanted = next ?? (offset === undefined || offset === null ? firstOf(from) : BigInt(offset) + 1n);
      const [start, end] = [startOf(from), endOf(from)];
      let problem: string | undefined;
      if (next === undefined && (isSuccessor || topicIds !== pair.topicIds))
        problem = 'the topic or its copy was created again';
      else if (wanted < start)
        problem = `the source deleted offsets ${wanted} to ${start - 1n} before they were copied`;
      else if (wanted > end) problem = `the source was truncated from offset ${wanted} to ${end}`;
      if (problem !== undefined) log.warn(from, `${problem}; copying continues at the beginning of the partition`);
      this.#consumer.seek(from, problem === undefined ? wanted : start);
    }
  }

  async #copySettings(partitions = this.#consumer.assignment()): Promise<void> {
    if (!this.#context.config['sync.topic.configs.enabled']) return;
    const firsts = partitions.filter(({ partition }) => partition === 0);
    await this.#topics.copySettings(
      firsts.map(({ topic }) => topic),
      'all',
    );
  }

  /** The lag is NaN until it is known for all partitions, so that 0 always means that the task has caught up. */
  #reportLag(): void {
    const lags = this.#consumer.assignment().map((partition) => Number(this.#consumer.currentLag(partition)));
    const total = lags.reduce((sum, lag) => sum + lag, 0);
    this.#context.gauge('mirror_lag_records', total);
  }
}

/** Returns a function that runs the action at its first call, and then at most once in each interval. */
function every(clock: TaskClock, intervalSeconds: number, action: () => unknown): () => Promise<void> {
  let dueMs = 0;
  return async () => {
    if (clock.monotonicMs() < dueMs) return;
    await action();
    dueMs = clock.monotonicMs() + intervalSeconds * 1_000;
  };
}
