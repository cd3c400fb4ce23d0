import type { ConfigDefinition, Settings } from '@naru/config';
import type { CoordinatorSession } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { assert, type Clock, groupBy, longWorkOf, type Random, type Timers } from '@naru/runtime';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { defaultReplicasMax, type Member } from '../metadata/partition-state.ts';
import type { Rebalance } from '../metadata/rebalance.ts';
import { attemptsMax, ChangeWriter, type Done, type QueuedChange, type TreeChange } from './change-writer.ts';
import type { Election } from './controller-election.ts';
import { absentBrokers, planAbsences, planUnregistration } from './core/absent-brokers.ts';
import { planStopping } from './core/broker-changes.ts';
import { planAlterBrokerConfig } from './core/broker-config-change.ts';
import { type ControllerSettings, partitionSettings } from './core/controller-settings.ts';
import type { ClusterView } from './core/leader-election.ts';
import {
  type ControllerGuard,
  movingTopics,
  type PartitionKey,
  type PartitionWrite,
  partitionsPerWriteMax,
  plan,
  planInSteps,
  type Scope,
  scopeOf,
} from './core/planner.ts';
import { mayGrow, planCompletions } from './core/reassignment.ts';
import { planRebalanceChange, type RebalanceChange } from './core/rebalance-changes.ts';
import { planRebalanceStep } from './core/rebalance-step.ts';
import { type Refusal, refuse } from './core/refusal.ts';
import { planAlterResourceConfig } from './core/resource-config-change.ts';
import { deletedBy, planAddPartitions, planCreateTopic, planDeletionMark, planRemoval } from './core/topic-changes.ts';
import { type ConfigChange, planAlterTopicConfig } from './core/topic-config-change.ts';
import { planGrowth } from './core/topic-growth.ts';
import { internalTopicRefusal, isInternalTopic } from './core/topic-name.ts';
import type { PartitionsSpec, TopicRules, TopicSpec } from './core/topic-spec.ts';
import { FencedControllerError, type PlanResult, PlanWriter } from './plan-writer.ts';

export interface TermOptions {
  readonly session: CoordinatorSession;
  readonly election: Election;
  readonly publisher: MetadataPublisher;
  readonly topicConfig: ConfigDefinition<Settings>;
  readonly dynamicConfig: ConfigDefinition<Settings>;
  readonly settings: ControllerSettings;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Called once, when this broker is no longer the controller. */
  readonly onEnd: (reason: Error) => void;
  readonly onElection?: ((write: PartitionWrite) => void) | undefined;
}

/** The maximum number of queued commands. Further commands are rejected. */
const commandsMax = 10_000;
/** Steps that write nothing complete without waiting, so the loop yields to the event loop after this number. */
const stepsPerTurn = 50;

export interface RebalanceDone extends Done {
  readonly rebalance: Rebalance;
}

export interface TopicDone extends Done {
  readonly topicId: string;
  readonly replicas: readonly (readonly number[])[];
}

/**
 * Runs the work of one controller epoch sequentially: leader elections first, then unfinished reassignments and
 * deletions, then user commands. Every step is decided on an image that includes all earlier writes of this term.
 * Unfinished work is visible in the image, so the next controller can resume it.
 */
export class ControllerTerm {
  readonly #options: TermOptions;
  readonly #writer: PlanWriter;
  readonly #changes: ChangeWriter;
  readonly #commands: QueuedChange[] = [];
  /** The last steps of deletions. */
  readonly #removals: QueuedChange[] = [];
  #dirtyPartitions = new Map<string, PartitionKey>();
  #everythingDirty = true;
  #preferredDue = false;
  #removalsDue = true;
  #absencesDue = true;
  #rebalanceDue = true;
  /** Topics that may lack a replica that a broker could host. */
  readonly #growthDue = new Set<string>();
  /** Topics with reassignments that may be complete. */
  readonly #movesDue = new Set<string>();
  #isWorking = false;
  #ended: Error | undefined;

  constructor(options: TermOptions) {
    this.#options = options;
    const guard = { controllerEpochVersion: options.election.epochVersion };
    this.#writer = new PlanWriter(options.session, guard, options.logger);
    this.#changes = new ChangeWriter(options, this.#writer);
  }

  get election(): Election {
    return this.#options.election;
  }

  /** The metadata must already include the election. */
  start(): void {
    const { zxid } = this.#options.publisher.image;
    assert(zxid >= this.election.czxid, 'the metadata is older than the election of this controller');
    this.#checkGrowthOf(this.#image.topics.values());
    this.#wake();
  }

  /**
   * Stops issuing writes and rejects queued commands. Once another controller exists, the controller epoch check
   * rejects the writes that are still in flight.
   */
  end(reason: Error): void {
    if (this.#ended !== undefined) return;
    this.#ended = reason;
    this.#failCommands(reason);
    this.#options.onEnd(reason);
  }

  onMetadata(image: MetadataImage, delta: MetadataDelta): void {
    if (image.controllerEpochVersion > this.election.epochVersion) {
      this.end(new FencedControllerError(`a controller with the newer epoch ${image.controllerEpoch} was elected`));
      return;
    }
    const scope = scopeOf(delta);
    if (scope.kind === 'partitions') for (const key of scope.partitions) this.#markDirty(key);
    else this.#everythingDirty = true;
    if (delta.topicsMarkedForDeletion.length > 0) this.#removalsDue = true;
    if (delta.brokersGone.length + delta.brokersAppeared.length > 0) this.#absencesDue = true;
    this.#rebalanceDue = true;
    const haveBrokersChanged = delta.brokersGone.length + delta.brokersAppeared.length > 0;
    this.#checkGrowthOf(haveBrokersChanged ? image.topics.values() : delta.partitionsChanged.map(({ topic }) => topic));
    this.#wake();
  }

  /** Moves leadership back to the preferred replicas when no more urgent work remains. */
  electPreferredLeaders(): void {
    this.#preferredDue = true;
    this.#wake();
  }

  /**
   * Plans and writes one change to the cluster. `decide` runs on metadata that includes all earlier commands. Changes
   * that are queued together share their writes. With `validateOnly`, nothing is written.
   */
  change<Change extends TreeChange>(
    decide: (view: ClusterView, guard: ControllerGuard, isRepeat: boolean) => Change | Refusal,
    { validateOnly = false }: { readonly validateOnly?: boolean } = {},
  ): Promise<Change | Refusal> {
    return this.#enqueue(
      (image, isRepeat) => {
        const change = decide(this.#view(image), this.#guard, isRepeat);
        return change.ok && validateOnly ? { ...change, multis: [] } : change;
      },
      (result, resolve) => resolve(result),
    );
  }

  createTopic(spec: TopicSpec, validateOnly: boolean): Promise<TopicDone | Refusal> {
    return this.change((view) => planCreateTopic(view, spec, this.#rules()), { validateOnly });
  }

  /**
   * Resolves when the znodes of the topic are deleted. If the request with this `requestId` has already deleted a topic
   * of this name, the retry succeeds and deletes nothing, even if the topic has been recreated. With `expectedId`, no
   * other topic of this name is deleted (row 100).
   */
  deleteTopic(name: string, requestId?: string, expectedId?: string): Promise<TopicDone | Refusal> {
    let chosen: TopicImage | undefined;
    const mark = (image: MetadataImage, isRepeat: boolean): (TreeChange & TopicDone) | Refusal => {
      const earlier = requestId === undefined ? undefined : deletedBy(image, name, requestId);
      if (earlier !== undefined) return { ok: true, topicId: earlier, replicas: [], multis: [] };
      if (!this.#options.settings.deleteTopicEnable) {
        return refuse('TOPIC_DELETION_DISABLED', 'Topic deletion is disabled (delete.topic.enable=false).');
      }
      const internal = internalTopicRefusal(name);
      if (internal !== undefined) return internal;
      const current = image.topics.get(name);
      if (!isRepeat) chosen = current;
      if (expectedId !== undefined && chosen?.id !== expectedId)
        return refuse('UNKNOWN_TOPIC_ID', `No topic has the id ${expectedId}.`);
      if (chosen === undefined) return refuse('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
      const isMarked = current?.id !== chosen.id || current.markedForDeletion;
      const multis = isMarked ? [] : [planDeletionMark(current, requestId, this.#guard)];
      return { ok: true, topicId: chosen.id, replicas: replicasOf(chosen), multis };
    };
    return this.#enqueue(mark, (result, resolve, fail) => {
      if (!result.ok) return resolve(result);
      const { multis: _, ...done } = result;
      this.#removals.push({ decide: (image) => this.#planRemoval(image, name), finish: () => resolve(done), fail });
    });
  }

  addPartitions(name: string, spec: PartitionsSpec, validateOnly: boolean): Promise<TopicDone | Refusal> {
    const decide = (view: ClusterView, _: ControllerGuard, isRepeat: boolean): (TreeChange & TopicDone) | Refusal => {
      // The partition count of `__consumer_offsets` determines which partition stores a group.
      const topic = internalTopicRefusal(name) ?? this.#liveTopic(view, name);
      if (!('id' in topic)) return topic;
      if (isRepeat && topic.partitions.length === spec.count) {
        return { ok: true, topicId: topic.id, replicas: replicasOf(topic), multis: [] };
      }
      return planAddPartitions(view, topic, spec, this.#rules());
    };
    return this.change(decide, { validateOnly });
  }

  alterTopicConfig(name: string, change: ConfigChange, validateOnly: boolean): Promise<Done | Refusal> {
    const decide = (view: ClusterView): TreeChange | Refusal => {
      const topic = this.#liveTopic(view, name);
      return 'id' in topic ? planAlterTopicConfig(view, topic, change, this.#rules()) : topic;
    };
    return this.change(decide, { validateOnly });
  }

  alterBrokerConfig(name: string, change: ConfigChange, validateOnly: boolean): Promise<Done | Refusal> {
    const { dynamicConfig } = this.#options;
    return this.change(({ image }, guard) => planAlterBrokerConfig(image, name, change, { guard, dynamicConfig }), {
      validateOnly,
    });
  }

  /** For resources other than topics and brokers. `key` is `type:name`. */
  alterResourceConfig(key: string, change: ConfigChange, validateOnly: boolean): Promise<Done | Refusal> {
    return this.change(({ image }, guard) => planAlterResourceConfig(image, key, change, guard), { validateOnly });
  }

  /** Starts or cancels a rebalance, or changes its throttle. */
  alterRebalance(change: RebalanceChange, validateOnly: boolean): Promise<RebalanceDone | Refusal> {
    const decide = (view: ClusterView): (TreeChange & RebalanceDone) | Refusal => {
      this.#rebalanceDue = true;
      return planRebalanceChange(view, change, this.#nowMs, this.#guard);
    };
    return this.change(decide, { validateOnly });
  }

  /** The broker is assigned no more replicas until it registers again. */
  unregisterBroker(brokerId: number): Promise<Done | Refusal> {
    return this.change(({ image }, guard) => planUnregistration(image, brokerId, this.#nowMs, guard));
  }

  /**
   * Controlled shutdown: removes a broker from leadership and ISRs wherever another replica can take over, and elects
   * it for nothing until its registration ends. Resolves with the partitions that it still leads, or with undefined
   * when `member` is no longer the registered incarnation.
   */
  controlledShutdown(member: Member): Promise<readonly PartitionKey[] | undefined> {
    // The mark is stored in the broker's registration, so that leaders do not add the broker to the ISR again and the
    // next controller continues the shutdown.
    const mark = (image: MetadataImage): TreeChange | Refusal => {
      const broker = image.brokers.get(member.brokerId);
      if (broker?.epoch !== member.brokerEpoch) return refuse('STALE_BROKER_EPOCH', 'The broker has registered again.');
      return { ok: true, multis: broker.stopping ? [] : [planStopping(broker, this.#guard)] };
    };
    return this.#enqueue(mark, async (marked, resolve) => {
      if (!marked.ok) return resolve(undefined);
      this.#options.logger.info({ ...member }, 'controlled shutdown of a broker: moving its partition leadership');
      for (let attempt = 0; attempt < attemptsMax; attempt++) {
        if (await this.#decide({ kind: 'replicas-of', brokerId: member.brokerId })) break;
      }
      resolve(this.#leaderships(member.brokerId));
    });
  }

  get #image(): MetadataImage {
    return this.#options.publisher.image;
  }

  get #nowMs(): number {
    return this.#options.clock.wallMs();
  }

  get #guard(): ControllerGuard {
    return { controllerEpochVersion: this.election.epochVersion };
  }

  #view(image = this.#image): ClusterView {
    return {
      image,
      controllerEpoch: this.election.epoch,
      away: absentBrokers(image, this.#nowMs),
      lastHosts: this.#options.publisher.lastHosts,
      settingsOf: (topic) => partitionSettings(topic, image, this.#options.settings),
    };
  }

  #rules(): TopicRules {
    const { random, topicConfig, settings } = this.#options;
    const { numPartitions, defaultReplicationFactor } = settings;
    const topicDefaults = settings.topicDefaults?.();
    return { guard: this.#guard, random, topicConfig, topicDefaults, numPartitions, defaultReplicationFactor };
  }

  #liveTopic({ image }: ClusterView, name: string): TopicImage | Refusal {
    const topic = image.topics.get(name);
    if (topic !== undefined && !topic.markedForDeletion) return topic;
    return refuse('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
  }

  #leaderships(brokerId: number): readonly PartitionKey[] {
    const keys: PartitionKey[] = [];
    for (const topic of this.#image.topics.values()) {
      for (const [partition, { state }] of topic.partitions.entries()) {
        if (state?.leader === brokerId) keys.push({ topic: topic.name, partition });
      }
    }
    return keys;
  }

  #markDirty(key: PartitionKey): void {
    if (!this.#everythingDirty) this.#dirtyPartitions.set(`${key.topic}/${key.partition}`, key);
  }

  #enqueue<Change extends TreeChange, Result>(
    decide: QueuedChange<Change>['decide'],
    finish: (
      change: Change | Refusal,
      resolve: (result: Result) => void,
      fail: (error: unknown) => void,
    ) => void | Promise<void>,
  ): Promise<Result> {
    if (this.#ended !== undefined) return Promise.reject(new FencedControllerError(this.#ended.message));
    if (this.#commands.length >= commandsMax) {
      return Promise.reject(new RangeError(`the controller already has ${commandsMax} queued changes`));
    }
    return new Promise((resolve, fail) => {
      this.#commands.push({ decide, finish: (change: Change | Refusal) => finish(change, resolve, fail), fail });
      // The other changes of the request are queued first.
      queueMicrotask(() => this.#wake());
    });
  }

  #failCommands(reason: Error): void {
    for (const command of [...this.#commands.splice(0), ...this.#removals.splice(0)])
      command.fail(new FencedControllerError(reason.message));
  }

  #wake(): void {
    if (this.#isWorking || this.#ended !== undefined) return;
    this.#isWorking = true;
    this.#work().catch((error: unknown) => {
      this.#isWorking = false;
      this.#fail(error);
    });
  }

  #fail(error: unknown): void {
    const reason = error instanceof Error ? error : new Error(String(error));
    if (!(reason instanceof FencedControllerError))
      this.#options.logger.error({ err: reason }, 'the controller failed');
    this.end(reason);
    this.#failCommands(reason);
  }

  async #work(): Promise<void> {
    for (let steps = 1; this.#ended === undefined; steps++) {
      if (steps % stepsPerTurn === 0 || this.#changes.hasUsedTurn) {
        this.#changes.beginTurn();
        await longWorkOf(this.#options).next();
        continue;
      }
      const scope = this.#nextScope();
      if (scope !== undefined) await this.#decide(scope);
      else if (this.#movesDue.size > 0) await this.#finishMoves();
      else if (this.#removals.length > 0) await this.#changes.writeFrom(this.#removals);
      else if (this.#removalsDue) this.#queueRemovals();
      else if (this.#commands.length > 0) await this.#changes.writeFrom(this.#commands);
      else if (this.#absencesDue) await this.#noteAbsences();
      else if (this.#growthDue.size > 0) await this.#growNextTopic();
      else if (this.#rebalanceDue) await this.#advanceRebalance();
      else break;
    }
    this.#isWorking = false;
    // The last write may have returned changes to their queue.
    if (this.#ended !== undefined) this.#failCommands(this.#ended);
  }

  #nextScope(): Scope | undefined {
    if (this.#everythingDirty) {
      this.#everythingDirty = false;
      this.#dirtyPartitions = new Map();
      return { kind: 'everything' };
    }
    if (this.#dirtyPartitions.size > 0) {
      const partitions = [...this.#dirtyPartitions.values()];
      this.#dirtyPartitions = new Map();
      return { kind: 'partitions', partitions };
    }
    if (!this.#preferredDue) return undefined;
    this.#preferredDue = false;
    return { kind: 'preferred-leaders', imbalancePercentage: this.#options.settings.leaderImbalancePercentage };
  }

  /**
   * Writes one multi at a time, because brokers apply all changes that arrive together in one turn of their event loop.
   * Returns false if a partition must be decided again.
   */
  async #decide(scope: Scope): Promise<boolean> {
    const view = this.#view();
    for (const name of movingTopics(view, scope)) this.#movesDue.add(name);
    const planned = await longWorkOf(this.#options).run(planInSteps(view, scope));
    let isComplete = true;
    for (let from = 0; from < planned.length; from += partitionsPerWriteMax) {
      if (this.#ended !== undefined) throw new FencedControllerError(this.#ended.message);
      // The cluster may have changed since the plan was made.
      const writes = plan(this.#view(), scope, planned.slice(from, from + partitionsPerWriteMax));
      if (writes.length === 0) continue;
      const result = await this.#writer.writePlan(writes);
      await this.#options.publisher.waitFor(result.zxid);
      for (const key of result.unwritten) this.#markDirty(key);
      this.#report(writes, result);
      isComplete &&= result.conflicts.length + result.unwritten.length === 0;
    }
    return isComplete;
  }

  #report(writes: readonly PartitionWrite[], result: PlanResult): void {
    const reasons = Object.fromEntries(
      [...groupBy(writes, (write) => write.reason)].map(([reason, list]) => [reason, list.length]),
    );
    const { zxid, conflicts } = result;
    this.#options.logger.info({ ...reasons, conflicts: conflicts.length, zxid }, 'partition states changed');
    for (const write of writes) {
      this.#options.onElection?.(write);
      if (write.reason !== 'elected-unclean') continue;
      const { topic, partition, after } = write;
      this.#options.logger.warn(
        { topic, partition, leader: after.leader },
        'unclean leader election: acknowledged records may be lost',
      );
    }
  }

  /**
   * Completes reassignments that have caught up. Each write changes the topic's metadata, which triggers the next
   * check.
   */
  async #finishMoves(): Promise<void> {
    const queue = [...this.#movesDue].map((name) =>
      this.#ownChange((image) => {
        const topic = image.topics.get(name);
        const isThere = topic !== undefined && !topic.markedForDeletion;
        return { ok: true, multis: isThere ? planCompletions(this.#view(image), topic, this.#guard) : [] };
      }),
    );
    this.#movesDue.clear();
    while (queue.length > 0) await this.#changes.writeFrom(queue);
  }

  /** As with `#finishMoves`, each write triggers the next step. */
  async #advanceRebalance(): Promise<void> {
    this.#rebalanceDue = false;
    const { logger, onElection } = this.#options;
    const step = await this.#change(() => planRebalanceStep(this.#view(), this.#guard));
    if (!step.ok) return logger.warn({ reason: step.message }, 'could not continue the rebalance');
    for (const write of step.elections ?? []) onElection?.(write);
    if (step.ended === undefined) return;
    this.#checkGrowthOf(this.#image.topics.values());
    const { description, state, settled } = step.ended;
    logger.info({ description, state, ...settled }, 'the rebalance has ended');
  }

  async #noteAbsences(): Promise<void> {
    this.#absencesDue = false;
    await this.#change(() => ({ ok: true, multis: planAbsences(this.#image, this.#nowMs, this.#guard) }));
  }

  #checkGrowthOf(topics: Iterable<TopicImage>): void {
    for (const topic of topics) if (mayGrow(topic)) this.#growthDue.add(topic.name);
  }

  /** Handles one topic, so that elections do not wait for thousands. */
  async #growNextTopic(): Promise<void> {
    const name = this.#growthDue.values().next().value as string;
    this.#growthDue.delete(name);
    const { internalFactors, defaultReplicationFactor = defaultReplicasMax } = this.#options.settings;
    const wanted = isInternalTopic(name)
      ? (internalFactors?.get(name) ?? 1)
      : Math.min(defaultReplicationFactor, defaultReplicasMax);
    const grown = await this.#change(() => {
      const topic = this.#image.topics.get(name);
      return { ok: true, multis: topic === undefined ? [] : planGrowth(this.#view(), topic, wanted, this.#guard) };
    });
    if (!grown.ok || grown.multis.length === 0) return;
    this.#options.logger.info({ topic: name, wanted }, 'adding the missing replicas of a topic');
  }

  /** Completes the deletions for which no command of this term is waiting. */
  #queueRemovals(): void {
    this.#removalsDue = false;
    for (const { name, markedForDeletion } of this.#image.topics.values()) {
      if (markedForDeletion) this.#removals.push(this.#ownChange((image) => this.#planRemoval(image, name)));
    }
  }

  #planRemoval(image: MetadataImage, name: string): TreeChange {
    const topic = image.topics.get(name);
    return { ok: true, multis: topic?.markedForDeletion ? planRemoval(this.#view(image), topic, this.#guard) : [] };
  }

  /** A change that the controller makes by itself. Its failure ends the term. */
  #ownChange<Change extends TreeChange>(
    decide: QueuedChange<Change>['decide'],
    finish: QueuedChange<Change>['finish'] = () => {},
  ): QueuedChange {
    return { decide, finish, fail: (error) => this.#fail(error) };
  }

  /** Decides and writes one change of the controller itself, ahead of the queues. */
  async #change<Change extends TreeChange>(decide: () => Change | Refusal): Promise<Change | Refusal> {
    const results: (Change | Refusal)[] = [];
    const queue = [this.#ownChange(decide, (result) => void results.push(result))];
    while (queue.length > 0) await this.#changes.writeFrom(queue);
    if (results[0] === undefined) throw new FencedControllerError('the controller has failed');
    return results[0];
  }
}

function replicasOf(topic: TopicImage): readonly (readonly number[])[] {
  return topic.partitions.map((partition) => partition.replicas);
}
