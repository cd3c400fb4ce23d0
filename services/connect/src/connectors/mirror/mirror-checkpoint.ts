import { type GroupOffset, type TopicPartition, UnknownMemberIdError } from '@naru/client';
import { type SourceConnector, type SourceContext, type SourceItem, source } from '../../api/connector.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceFields } from '../../api/record.ts';
import { existingTopics, Flow, flowDefinition, offsetsAt, type TopicPair } from './flow.ts';
import { encodeKey, encodeValue, ensureInternalTopic } from './internal-topics.ts';
import { OffsetSyncs } from './offset-syncs.ts';
import { flowSettings, matcher, patterns, replicas, seconds } from './settings.ts';

const settings = {
  ...flowSettings,
  groups: { ...patterns, default: ['.*'], doc: 'The names or regular expressions of the consumer groups.' },
  'groups.exclude': {
    ...patterns,
    default: ['console-consumer-.*', 'connect-.*', '__.*'],
    doc: 'The groups whose offsets are not translated.',
  },
  'sync.group.offsets.enabled': {
    type: 'boolean',
    default: false,
    doc: 'Whether the translated offsets are committed for groups that have no members in the target.',
  },
  'sync.group.offsets.interval.seconds': { ...seconds, default: 60, doc: 'The longest time between these commits.' },
  'emit.checkpoints.enabled': { type: 'boolean', default: true, doc: 'Whether checkpoints are written to a topic.' },
  'emit.checkpoints.interval.seconds': { ...seconds, default: 60, doc: 'The longest time between translations.' },
  'checkpoints.topic.replication.factor': { ...replicas, doc: 'The replication factor of the topic of checkpoints.' },
} as const satisfies PluginSettings;

type Context = SourceContext<PluginConfig<typeof settings>>;

/** Translates the offsets of the source's consumer groups to offsets of the copied topics. */
export const MirrorCheckpoint: SourceConnector = source({
  ...flowDefinition,
  config: settings,
  async *read(context) {
    yield* new CheckpointTask(await Flow.open(context), context).read();
  },
});

/** The position of a group in a partition of the target. */
interface Checkpoint extends TopicPartition {
  readonly upstreamOffset: number;
  readonly offset: number;
  readonly metadata: string;
  readonly topicIds: string;
  /** The source offset of the previous checkpoint, unless a topic was created again since. */
  readonly previous: SourceFields | undefined;
}

class CheckpointTask {
  readonly #flow: Flow;
  readonly #context: Context;
  readonly #syncs: OffsetSyncs;
  readonly #topic: string;
  /** The source offsets that this task has yielded, by group and partition. */
  readonly #yielded = new Map<string, Map<string, SourceFields>>();
  #shareGroups = new Set<string>();

  constructor(flow: Flow, context: Context) {
    const { 'source.cluster.alias': alias, 'replication.policy.separator': separator } = context.config;
    this.#flow = flow;
    this.#context = context;
    this.#syncs = new OffsetSyncs(context);
    this.#topic = [alias, 'checkpoints', 'internal'].join(separator);
  }

  async *read(): AsyncGenerator<SourceItem[]> {
    const { config, clock, log, requestCommit } = this.#context;
    const { source: origin, target } = this.#flow;
    const isSelected = matcher(config.groups, config['groups.exclude']);
    const pause = Math.min(config['emit.checkpoints.interval.seconds'], config['sync.group.offsets.interval.seconds']);
    await ensureInternalTopic(target, this.#topic, config['checkpoints.topic.replication.factor']);
    for (; ; await clock.sleep(pause * 1_000)) {
      const pairs = await this.#flow.pairs(await this.#flow.selectedTopics());
      if (pairs.size === 0 || (await existingTopics(target, [this.#syncs.topic])).size === 0) {
        log.warn({}, 'nothing is copied yet: a MirrorSource needs the same alias, topics and replication policy');
        continue;
      }
      await this.#syncs.load();
      const groups = await this.#consumerGroups(isSelected);
      for (const group of this.#yielded.keys()) if (!groups.has(group)) this.#yielded.delete(group);
      for (const group of groups) {
        const checkpoints = await this.#translate(group, await origin.listGroupOffsets(group), pairs);
        if (config['sync.group.offsets.enabled'] && checkpoints.length > 0) await this.#commit(group, checkpoints);
        yield checkpoints.flatMap((checkpoint) => this.#itemIfChanged(group, checkpoint));
      }
      requestCommit();
    }
  }

  /** Warns once about each selected share group, whose progress is not a single offset that could be translated. */
  async #consumerGroups(isSelected: (group: string) => boolean): Promise<Set<string>> {
    const [groups, shares] = [new Set<string>(), new Set<string>()];
    for (const { groupId, type } of await this.#flow.source.listGroups()) {
      if (isSelected(groupId)) (type.toLowerCase() === 'share' ? shares : groups).add(groupId);
    }
    const warning = 'the progress of a share group is not copied: set its offsets with kafka-share-groups.sh';
    for (const group of shares) if (!this.#shareGroups.has(group)) this.#context.log.warn({ group }, warning);
    this.#shareGroups = shares;
    return groups;
  }

  async #translate(group: string, offsets: GroupOffset[], pairs: Map<string, TopicPair>): Promise<Checkpoint[]> {
    const checkpoints = offsets.flatMap(({ topic, partition, offset: committed, metadata }): Checkpoint[] => {
      const pair = pairs.get(topic);
      if (pair === undefined || partition >= pair.partitions || committed === undefined) return [];
      const copy = { topic: pair.target, partition };
      const stored = this.#yielded.get(group)?.get(partitionKey(copy)) ?? this.#context.offsets.get({ group, ...copy });
      const previous = stored?.topicIds === pair.topicIds ? stored : undefined;
      const upstreamOffset = Number(committed);
      // The map becomes coarser over time, so an earlier translation can be the more exact one.
      const floor = Number(previous?.upstreamOffset) <= upstreamOffset ? Number(previous?.offset) : 0;
      const offset = Math.max(floor, this.#syncs.of(pair, partition).map.translate(upstreamOffset));
      return [{ ...copy, upstreamOffset, offset, metadata, topicIds: pair.topicIds, previous }];
    });
    // From an offset that is out of range, `auto.offset.reset` would move a consumer to the end.
    const startOf = await offsetsAt(this.#flow.target, checkpoints, 'earliest');
    return checkpoints.map((one) => ({ ...one, offset: Math.max(one.offset, Number(startOf(one))) }));
  }

  /** An offset moves back only if this connector has committed it, so a group that has moved keeps its progress. */
  async #commit(group: string, checkpoints: readonly Checkpoint[]): Promise<void> {
    const { target } = this.#flow;
    const committed = new Map((await target.listGroupOffsets(group)).map((one) => [partitionKey(one), one.offset]));
    const changes = checkpoints.flatMap(({ topic, partition, offset, metadata, previous }) => {
      const current = Number(committed.get(partitionKey({ topic, partition })) ?? -1);
      const isDue = offset > current || (offset < current && current === previous?.offset);
      return isDue ? [{ topic, partition, offset: BigInt(offset), metadata }] : [];
    });
    if (changes.length === 0) return;
    try {
      await target.alterGroupOffsets(group, changes).orThrow();
    } catch (error) {
      if (!(error instanceof UnknownMemberIdError)) throw error;
      this.#context.log.info({ group }, 'the group has members in the target, so its offsets are not changed');
    }
  }

  #itemIfChanged(group: string, checkpoint: Checkpoint): SourceItem[] {
    const { topic, partition, upstreamOffset, offset, metadata, topicIds, previous } = checkpoint;
    if (previous?.upstreamOffset === upstreamOffset && previous.offset === offset) return [];
    const position = { partition: { group, topic, partition }, offset: { upstreamOffset, offset, topicIds } };
    this.#yielded.set(group, (this.#yielded.get(group) ?? new Map()).set(partitionKey(checkpoint), position.offset));
    if (!this.#context.config['emit.checkpoints.enabled']) return [position];
    const value = encodeValue(BigInt(upstreamOffset), BigInt(offset), metadata);
    return [{ ...position, topic: this.#topic, kafkaPartition: 0, key: encodeKey(group, topic, partition), value }];
  }
}
