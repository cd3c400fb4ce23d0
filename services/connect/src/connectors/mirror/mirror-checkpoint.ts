import { type Admin, type GroupOffset, type TopicPartition, UnknownMemberIdError } from '@naru/client';
import { type SourceConnector, type SourceContext, type SourceItem, source } from '../../api/connector.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceFields } from '../../api/record.ts';
import { existingTopics, Flow, flowDefinition, offsetsAt, type TopicPair } from './flow.ts';
import { type GroupProblemKind, groupProblem, shareGroupProblem } from './group-problems.ts';
import { encodeKey, encodeValue, ensureInternalTopic } from './internal-topics.ts';
import { OffsetSyncs } from './offset-syncs.ts';
import { failureOf, isLocal, type Problem, ProblemWarnings, withoutFailing } from './problems.ts';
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
  /** The last translation that the group has had in the target, or -1. Only such an offset may be moved back. */
  synced: number;
  /** Whether the target has refused to commit the translation. */
  isRefused?: boolean;
}

/** What a round knows about both clusters. */
interface Round {
  /** By the names of the topics in the source. */
  readonly pairs: Map<string, TopicPair>;
  readonly copies: Set<string>;
  /** Whether a group of the target has members. */
  readonly isRunning: Map<string, boolean>;
  readonly problems: Problem[];
}

const groupsAtOnce = 32;

type Starts = (admin: Admin, partitions: readonly TopicPartition[]) => ReturnType<typeof offsetsAt>;

/** Groups that read the same partitions share the look-up of their first offsets. */
function sharedStarts(): Starts {
  const lookups = new Map<Admin, Map<string, ReturnType<Starts>>>();
  return (admin, partitions) => {
    const [ofCluster, key] = [lookups.get(admin) ?? new Map(), partitions.map(partitionKey).sort().join()];
    const lookup = ofCluster.get(key) ?? offsetsAt(admin, partitions, 'earliest');
    lookups.set(admin, ofCluster.set(key, lookup));
    return lookup;
  };
}

class CheckpointTask {
  readonly #flow: Flow;
  readonly #context: Context;
  readonly #syncs: OffsetSyncs;
  readonly #topic: string;
  /** The source offsets that this task has yielded, by group and partition. Like stored ones, they outlast a group. */
  readonly #yielded = new Map<string, Map<string, SourceFields>>();

  constructor(flow: Flow, context: Context) {
    const { 'source.cluster.alias': alias, 'replication.policy.separator': separator } = context.config;
    this.#flow = flow;
    this.#context = context;
    this.#syncs = new OffsetSyncs(context);
    this.#topic = [alias, 'checkpoints', 'internal'].join(separator);
  }

  async *read(): AsyncGenerator<SourceItem[]> {
    const { config, clock, log, requestCommit } = this.#context;
    const { target } = this.#flow;
    const warnings = new ProblemWarnings(this.#context);
    const pause = Math.min(config['emit.checkpoints.interval.seconds'], config['sync.group.offsets.interval.seconds']);
    await ensureInternalTopic(target, this.#topic, config['checkpoints.topic.replication.factor']);
    for (; ; await clock.sleep(pause * 1_000)) {
      const round = await this.#survey();
      if (round.pairs.size === 0 || (await existingTopics(target, [this.#syncs.topic])).size === 0) {
        log.warn({}, 'nothing is copied yet: a MirrorSource needs the same alias, topics and replication policy');
      } else {
        await this.#syncs.load();
        yield* this.#checkpoints(round);
        requestCommit();
      }
      await warnings.show(round.problems);
    }
  }

  async #survey(): Promise<Round> {
    const problems: Problem[] = [];
    const headline = 'the offsets in topics cannot be translated';
    const pairs = await withoutFailing(
      await this.#flow.selectedTopics(),
      (topics) => this.#flow.pairs(topics),
      ({ name }, error) => problems.push(failureOf('topic', headline, name, error)),
    );
    const groups = this.#context.config['sync.group.offsets.enabled'] ? await this.#flow.target.listGroups() : [];
    const consumerGroups = groups.filter(({ type }) => type.toLowerCase() !== 'share');
    return {
      pairs: new Map(pairs),
      copies: new Set(pairs.map(([, pair]) => pair.target)),
      isRunning: new Map(consumerGroups.map(({ groupId, state }) => [groupId, state !== 'Empty'])),
      problems,
    };
  }

  async *#checkpoints(round: Round): AsyncGenerator<SourceItem[]> {
    const { config } = this.#context;
    const { source: origin } = this.#flow;
    const isSelected = matcher(config.groups, config['groups.exclude']);
    const groups = new Set<string>();
    for (const { groupId, type } of await origin.listGroups()) {
      if (!isSelected(groupId)) continue;
      // The progress of a share group is not a single offset that could be translated.
      if (type.toLowerCase() === 'share') round.problems.push(shareGroupProblem(groupId));
      else groups.add(groupId);
    }
    // A group that was deleted in the source may return there, and start from the beginning.
    const all = [...new Set([...groups, ...[...round.isRunning.keys()].filter(isSelected)])];
    while (all.length > 0) {
      const startsIn = sharedStarts();
      const results = await Promise.allSettled(
        all.splice(0, groupsAtOnce).map((group) => this.#itemsOf(group, groups.has(group), round, startsIn)),
      );
      // The translations that were committed must be stored, even if another group ends the task.
      yield results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
  }

  async #itemsOf(group: string, isInSource: boolean, round: Round, startsIn: Starts): Promise<SourceItem[]> {
    try {
      const offsets = isInSource ? await this.#flow.source.listGroupOffsets(group) : [];
      const checkpoints = await this.#translate(group, offsets, round, startsIn);
      if (this.#context.config['sync.group.offsets.enabled']) await this.#sync(group, checkpoints, round, isInSource);
      return checkpoints.flatMap((checkpoint) => this.#itemsIfChanged(group, checkpoint));
    } catch (error) {
      if (!isLocal(error)) throw error;
      round.problems.push(failureOf('group', 'the offsets of groups cannot be copied', group, error));
      return [];
    }
  }

  #stored(group: string, { topic, partition }: TopicPartition): SourceFields | undefined {
    const yielded = this.#yielded.get(group)?.get(partitionKey({ topic, partition }));
    return yielded ?? this.#context.offsets.get({ group, topic, partition });
  }

  async #translate(
    group: string,
    offsets: GroupOffset[],
    { pairs, problems }: Round,
    startsIn: Starts,
  ): Promise<Checkpoint[]> {
    const translated = offsets.flatMap(({ topic, partition, offset: committed, metadata }) => {
      const pair = pairs.get(topic);
      if (pair === undefined || partition >= pair.partitions || committed === undefined) return [];
      const copy = { topic: pair.target, partition };
      const stored = this.#stored(group, copy);
      const previous = stored?.topicIds === pair.topicIds ? stored : undefined;
      const upstreamOffset = Number(committed);
      // The map becomes coarser over time, so an earlier translation can be the more exact one.
      const floor = Number(previous?.upstreamOffset) <= upstreamOffset ? Number(previous?.offset) : 0;
      const mapped = this.#syncs.of(pair, partition).map.translate(upstreamOffset);
      const synced = Number(previous?.__synced ?? previous?.offset ?? -1);
      const known = { upstreamOffset, metadata, topicIds: pair.topicIds, previous, synced };
      return [{ ...copy, ...known, offset: Math.max(floor, mapped), mapped, origin: { topic, partition } }];
    });
    const startOf = await startsIn(this.#flow.target, translated);
    const early = translated.filter((one) => one.mapped < startOf(one) && one.offset <= startOf(one));
    const origins = early.map(({ origin }) => origin);
    const originStartOf = await startsIn(this.#flow.source, origins);
    const expired = early.filter((one) => one.upstreamOffset >= originStartOf(one.origin));
    if (expired.length > 0) problems.push(groupProblem('expired', group, expired));
    // From an offset that is out of range, `auto.offset.reset` would move a consumer to the end.
    return translated.map((one) => ({ ...one, offset: Math.max(one.offset, Number(startOf(one))) }));
  }

  /**
   * Compares the translations with the offsets that the group has in the target now, and commits those that are due.
   * An offset that the group has committed itself never moves back, so a group that has moved keeps its progress.
   */
  async #sync(group: string, checkpoints: readonly Checkpoint[], round: Round, isInSource: boolean): Promise<void> {
    if (checkpoints.length === 0 && !round.isRunning.has(group)) return;
    const report = (kind: GroupProblemKind, partitions: readonly TopicPartition[]): void => {
      if (partitions.length > 0) round.problems.push(groupProblem(kind, group, partitions));
    };
    const actual = new Map((await this.#flow.target.listGroupOffsets(group)).map((one) => [partitionKey(one), one]));
    const [due, ahead]: [Checkpoint[], Checkpoint[]] = [[], []];
    for (const one of checkpoints) {
      const current = Number(actual.get(partitionKey(one))?.offset ?? -1);
      actual.delete(partitionKey(one));
      if (current === one.offset) one.synced = current;
      else (current < one.offset || current === one.synced ? due : ahead).push(one);
    }
    if (await this.#commit(group, due)) for (const one of due) one.synced = one.offset;
    else for (const one of due) one.isRefused = true;
    // Without an offset in the source, the group may need all records.
    const untranslated = [...actual.values()].filter(
      (one) => one.offset && round.copies.has(one.topic) && (isInSource || this.#stored(group, one) !== undefined),
    );
    const hasMoved = round.isRunning.get(group) && ahead.every(({ synced, offset }) => synced === offset);
    report(hasMoved ? 'moved' : 'ahead', [...ahead, ...untranslated]);
    report(
      'refused',
      due.filter(({ isRefused }) => isRefused),
    );
  }

  /** Returns false if the group has members. */
  async #commit(group: string, checkpoints: readonly Checkpoint[]): Promise<boolean> {
    const changes = checkpoints.map(({ topic, partition, offset, metadata }) => {
      return { topic, partition, offset: BigInt(offset), metadata };
    });
    try {
      if (changes.length > 0) await this.#flow.target.alterGroupOffsets(group, changes).orThrow();
      return true;
    } catch (error) {
      if (error instanceof UnknownMemberIdError) return false;
      throw error;
    }
  }

  /** A refused translation is not stored, because users wait for the stored one before they move a group. */
  #itemsIfChanged(group: string, checkpoint: Checkpoint): SourceItem[] {
    const { topic, partition, upstreamOffset, offset, metadata, topicIds, previous, synced, isRefused } = checkpoint;
    const isSame = previous?.upstreamOffset === upstreamOffset && previous.offset === offset;
    if (isSame && (previous.__synced ?? offset) === synced) return [];
    const value = encodeValue(BigInt(upstreamOffset), BigInt(offset), metadata);
    const record = { topic: this.#topic, kafkaPartition: 0, key: encodeKey(group, topic, partition), value };
    const records = isSame || !this.#context.config['emit.checkpoints.enabled'] ? [] : [record];
    if (isRefused) return records;
    const fields = { upstreamOffset, offset, topicIds, ...(synced !== offset && { __synced: synced }) };
    this.#yielded.set(group, (this.#yielded.get(group) ?? new Map()).set(partitionKey(checkpoint), fields));
    return [{ partition: { group, topic, partition }, offset: fields, ...records[0] }];
  }
}
