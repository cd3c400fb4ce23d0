import { sleep } from '@naru/runtime';
import { captureContext, type InContext } from '../../async-context.ts';
import type { ClientSends } from '../../client-sends.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { CommittedOffset, OffsetToCommit } from '../../committed-offset.ts';
import type { ConsumerConfig } from '../../config.ts';
import { CommitFailedError, IllegalStateError, type KafkaError, RebalanceInProgressError } from '../../errors.ts';
import { errorFromRpc } from '../../errors-from-wire.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { ApplicationMember } from './application-member.ts';
import type { GroupAssignor } from './assignors/assignor.ts';
import { ClassicRebalancer, type RebalancerParts } from './classic-rebalancer.ts';
import { assignorsOf } from './group-assignment.ts';
import type {
  ConsumerHealth,
  GroupHost,
  GroupMembership,
  MemberIdentity,
  RebalanceListener,
  Rebalancer,
} from './group-host.ts';
import { Handover } from './handover.ts';
import { OffsetCommits } from './offset-commits.ts';
import { PollGate } from './poll-gate.ts';
import { ProcessedCommits, until } from './processed-commits.ts';
import { ServerAssignedRebalancer } from './server-assigned-rebalancer.ts';
import { SkippedCommits } from './skipped-commits.ts';
import { StreamsRebalancer } from './streams-rebalancer.ts';
import { SubscribedTopics } from './subscribed-topics.ts';

const notAMember: MemberIdentity = { memberId: '', groupInstanceId: '', generation: -1, life: 0 };

/** How long the end of a subscription waits for a listener that may still acknowledge, or may be awaiting that end. */
const listenerMs = 5_000;

/** One subscription, from subscribe to unsubscribe. */
interface Session {
  readonly rebalancer: Rebalancer;
  readonly membership: GroupMembership;
  readonly handover: Handover;
  readonly topics: SubscribedTopics;
  readonly stop: AbortController;
  readonly application: ApplicationMember | undefined;
  listener: RebalanceListener;
  inListenerContext: InContext;
  /** Whether the application has polled since it subscribed. */
  hasPolled: boolean;
  /** Topics of earlier subscriptions. Their partitions stay assigned until the next rebalance. */
  droppedTopics: ReadonlySet<string>;
}

/**
 * The group membership of a consumer. `#run` works concurrently with the application and performs rebalances
 * sequentially, with the classic protocol or the protocol of KIP-848. It waits for the application to be in `poll` only
 * when a rebalance changes the assignment or calls the listener (`Handover`).
 */
export class ConsumerGroup {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #host: GroupHost;
  readonly #assignors: readonly GroupAssignor[];
  readonly #link: CoordinatorLink;
  readonly #commits: OffsetCommits;
  readonly #processed: ProcessedCommits;
  readonly #skipped: SkippedCommits;
  readonly #gate: PollGate;
  readonly #closing = new AbortController();
  #session: Session | undefined;
  /** Whether the end of the subscription is waiting for the rebalance listener. */
  isInLastListener = false;
  #isEnding = false;
  #unsubscribing: Promise<void> | undefined;
  /** A subscription that begins when the previous one has ended. */
  #subscribeNext: (() => void) | undefined;
  #failure: KafkaError | undefined;
  #onFailureTaken: (() => void) | undefined;
  #isLoading = false;
  #lastPollMs: number;

  constructor(
    cluster: Cluster,
    config: ConsumerConfig,
    host: GroupHost,
    sends: ClientSends,
    assignors: readonly GroupAssignor[] = [],
  ) {
    this.#cluster = cluster;
    this.#config = config;
    this.#host = host;
    this.#assignors = assignorsOf(config['partition.assignment.strategy'], assignors);
    this.#link = new CoordinatorLink(cluster, { kind: 'group', id: config['group.id'] }, config['session.timeout.ms']);
    this.#gate = new PollGate(() => host.wake());
    this.#lastPollMs = cluster.nowMs();
    this.#commits = new OffsetCommits(cluster, config, {
      link: this.#link,
      identity: () => this.identity,
      isStreamsGroup: () => this.#session?.rebalancer instanceof StreamsRebalancer,
      holding: (partition) => host.holding(partition),
      topicIdOf: (partition) => host.holding(partition)?.topicId || undefined,
      onGroupError: (code, identity) => this.#session?.membership.onGroupError(code, identity),
      signal: this.#closing.signal,
    });
    const commit = this.#commit.bind(this);
    const mayCommit = (): boolean => !this.isSubscribed || this.identity.generation >= 0;
    const isManual = (): boolean => !config['enable.auto.commit'] && this.#session?.application === undefined;
    const skipped = new SkippedCommits(cluster, {
      host,
      commit,
      mayCommit: () => isManual() && this.#commits.isIdle && mayCommit(),
      isOwner: () => this.isSubscribed,
    });
    this.#skipped = skipped;
    const { signal } = this.#closing;
    this.#processed = new ProcessedCommits(cluster, config, { host, commit, mayCommit, skipped, sends, signal });
  }

  get identity(): MemberIdentity {
    return this.#session?.membership.identity ?? notAMember;
  }

  get isSubscribed(): boolean {
    return this.#session !== undefined;
  }

  /** Ends the membership if its session must have expired at the coordinator. */
  checkSession(): void {
    this.#session?.membership.checkSession();
  }

  /** Whether records may be returned to the application. */
  mayRead(): boolean {
    this.checkSession();
    return !this.#gate.isBusy && !this.#skipped.holdsRecords && !(this.#session?.membership.isLost ?? false);
  }

  /** Whether the consumer is about to give up the partition, in which case none of its records may be returned. */
  isLeaving(partition: TopicPartition): boolean {
    const session = this.#session;
    if (session === undefined) return false;
    const { membership, handover, droppedTopics } = session;
    if (this.#isEnding || membership.isLost) return true;
    return droppedTopics.has(partition.topic) || handover.isRevoking(partition);
  }

  /** Whether a rebalance is changing the assignment, in which case a poll must not return yet. */
  get isBusy(): boolean {
    return this.#gate.isBusy;
  }

  /** Whether the application should poll soon even if it still has records, because a rebalance is waiting. */
  get needsPoll(): boolean {
    if (this.#isEnding) return false;
    const isLost = this.#session?.membership.isLost ?? false;
    const isRevokingAny = this.#session?.handover.isRevokingAny ?? false;
    return isLost || this.#gate.isAwaited || isRevokingAny;
  }

  get subscription(): readonly string[] {
    return this.#session?.topics.topics ?? [];
  }

  subscribe(subscription: readonly string[] | RegExp, listener: RebalanceListener | undefined): void {
    if (this.#isEnding) {
      const inContext = captureContext();
      this.#subscribeNext = () => inContext(() => this.subscribe(subscription, listener));
      return;
    }
    const isNew = this.#session === undefined;
    const session = this.#session ?? this.#newSession();
    if (!session.hasPolled) this.#refuseReplacedTopics(session.topics.given, subscription);
    this.#session = session;
    session.listener = listener ?? session.listener;
    if (listener !== undefined) session.inListenerContext = captureContext();
    const former = [...session.droppedTopics, ...session.topics.topics];
    session.topics.set(subscription);
    session.droppedTopics = new Set(former.filter((topic) => !session.topics.matches(topic)));
    session.hasPolled ||= this.#gate.isIdle;
    if (isNew) void this.#run(session);
    else session.rebalancer.subscriptionChanged('the subscription changed');
  }

  subscribeAs(application: ApplicationMember, listener: RebalanceListener): void {
    if (this.isSubscribed) throw new IllegalStateError('the consumer is already subscribed');
    const session = this.#newSession(application);
    this.#session = session;
    session.listener = listener;
    session.topics.set(application.topics);
    void this.#run(session);
  }

  enforceRebalance(reason: string): void {
    this.#session?.rebalancer.subscriptionChanged(reason);
  }

  /**
   * In KafkaJS, `subscribe` adds to the subscription, whereas in Java and here it replaces the subscription. An
   * application that subscribes twice before it reads probably expects both sets of topics.
   */
  #refuseReplacedTopics(given: SubscribedTopics['given'], subscription: readonly string[] | RegExp): void {
    const before = Array.isArray(given) ? given : [String(given)];
    const next = subscription instanceof RegExp ? [String(subscription)] : subscription;
    const isMatched = (topic: string): boolean => subscription instanceof RegExp && topic.search(subscription) >= 0;
    const dropped = before.filter((topic) => !next.includes(topic) && !isMatched(topic));
    if (dropped.length === 0) return;
    const all = [...new Set([...before, ...next])].map((topic) => `'${topic}'`).join(', ');
    const message = `subscribe replaces the earlier subscription: ${dropped.join(', ')} would not be read; name all topics in one call`;
    throw new IllegalStateError(
      subscription instanceof RegExp || !Array.isArray(given) ? message : `${message}: subscribe([${all}])`,
    );
  }

  /** Revokes all partitions, calls the listener and leaves the group, within `timeoutMs`. */
  async unsubscribe(timeoutMs: number, afterListener?: () => unknown): Promise<void> {
    const session = this.#session;
    this.#subscribeNext = undefined;
    if (session === undefined) return;
    this.#isEnding = true;
    this.#unsubscribing ??= this.#end(session, timeoutMs, afterListener).finally(() => {
      const subscribe = this.#subscribeNext;
      this.#isEnding = false;
      this.#unsubscribing = undefined;
      this.#subscribeNext = undefined;
      subscribe?.();
    });
    await this.#unsubscribing;
  }

  /** Commits the processed offsets of partitions that `assign` is about to remove, or that a run has read. */
  release(partitions: readonly TopicPartition[]): Promise<void> {
    return this.#processed.commitLast(partitions, this.#cluster.nowMs() + this.#config['default.api.timeout.ms']);
  }

  async #end(session: Session, timeoutMs: number, afterListener?: () => unknown): Promise<void> {
    const deadlineMs = this.#cluster.nowMs() + timeoutMs;
    const ended = new IllegalStateError('the subscription has ended');
    session.stop.abort(ended);
    session.membership.stopJoining(ended);
    session.topics.close();
    this.#gate.forget();
    this.#failure = undefined;
    const { revocation } = session.handover;
    if (revocation) await until(this.#cluster, revocation, Math.min(deadlineMs, this.#cluster.nowMs() + listenerMs));
    const held = this.#host.assignment();
    if (held.length > 0) {
      if (!session.membership.isLost) await this.#processed.beforeRevoke(held, deadlineMs);
      session.membership.checkSession();
      const { isLost } = session.membership;
      this.isInLastListener = true;
      await session.handover.callListener(isLost ? 'lost' : 'revoked', held);
      this.isInLastListener = false;
      if (!isLost) await Promise.resolve(afterListener?.()).then(() => this.#processed.afterListener(held, deadlineMs));
      this.#host.replaceAssignment([], isLost ? 'lost' : 'revoked');
    }
    await session.membership.leave('the consumer unsubscribed', deadlineMs - this.#cluster.nowMs());
    session.membership.close(ended);
    this.#session = undefined;
    const failure: KafkaError | undefined = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure;
  }

  /** Once `expired` has resolved, waits neither for the listener nor for the coordinator. */
  async close(deadlineMs: number, expired: Promise<void>, afterListener: () => unknown): Promise<void> {
    const cluster = this.#cluster;
    const left = this.isSubscribed
      ? this.unsubscribe(Math.max(0, deadlineMs - cluster.nowMs()), afterListener)
      : this.#processed.beforeRevoke(this.#host.assignment(), deadlineMs);
    try {
      await Promise.race([left.then(() => this.#commits.settled()), expired]);
    } finally {
      const closed = new IllegalStateError('the consumer is closed');
      this.#closing.abort(closed);
      this.#session?.membership.close(closed);
      // Pending commits now fail at once, after which the listener is still called.
      await Promise.all([Promise.race([this.#link.close(), expired]), until(cluster, left, cluster.nowMs() + 1)]);
    }
  }

  /** Called when the application polls or takes the next record of an iteration. */
  onActive(nowMs: number): void {
    this.#lastPollMs = nowMs;
  }

  /** Called when a poll starts. A consumer that only looks positions up commits none. */
  enterPoll(): void {
    this.onActive(this.#cluster.nowMs());
    this.checkSession();
    if (this.#session !== undefined) this.#session.hasPolled = true;
    this.#processed.start();
    this.commitIfDue();
    if (this.#host.awaitingCommitted().length > 0) this.loadCommitted();
    this.#gate.open();
  }

  /** Commits past markers if that is due, and returns the monotonic time of the next check. */
  commitIfDue(): number {
    return this.#skipped.commitIfDue();
  }

  leavePoll(): void {
    this.#gate.close();
  }

  /** The error that poll must throw. A fatal error is thrown by every poll. */
  takeFailure(): KafkaError | undefined {
    const failure = this.#failure;
    if (failure !== undefined && !failure.fatal) {
      this.#failure = undefined;
      this.#onFailureTaken?.();
    }
    return failure;
  }

  async commit(offsets: readonly OffsetToCommit[], deadlineMs: number): Promise<void> {
    this.#processed.giveWay();
    // The application may reuse its objects before the response arrives.
    await this.#commit(
      offsets.map(({ topic, partition, offset, leaderEpoch, metadata }) => ({
        topic,
        partition,
        offset,
        leaderEpoch,
        metadata,
      })),
      deadlineMs,
    );
    this.#skipped.onApplicationCommit();
  }

  async #commit(offsets: readonly OffsetToCommit[], deadlineMs: number, ready?: Promise<void>): Promise<void> {
    ready?.catch(() => {});
    if (this.isSubscribed && this.identity.generation < 0 && offsets.length > 0) {
      throw new CommitFailedError('this consumer is not a member of its group at the moment; poll, then commit again');
    }
    await this.#commits.commit(offsets, deadlineMs, this.#host.commitCheck(offsets), ready);
    this.#host.onCommitted(offsets);
  }

  committed(partitions: readonly TopicPartition[], deadlineMs: number): Promise<CommittedOffset[]> {
    return this.#commits.fetch(partitions, deadlineMs);
  }

  /**
   * Fetches the committed offsets of partitions without a position, and repeats this until all partitions have a
   * position.
   */
  loadCommitted(): void {
    if (this.#isLoading || this.#closing.signal.aborted) return;
    this.#isLoading = true;
    void this.#load().finally(() => {
      this.#isLoading = false;
    });
  }

  health(): ConsumerHealth {
    const { memberId, generation } = this.identity;
    return {
      status: this.#status(),
      memberId,
      generation,
      coordinator: this.#link.nodeId,
      assignedPartitions: this.#host.assignment().length,
      sincePollMs: this.#sincePollMs(),
      sinceHeartbeatMs: generation < 0 ? undefined : this.#session?.membership.sinceHeartbeatMs,
      error: this.#failure,
      reason: this.#failure?.message ?? this.#cluster.problems.reason,
    };
  }

  /** Time spent in a rebalance listener counts as inactivity, but time spent waiting for records does not. */
  #sincePollMs(): number {
    const nowMs = this.#cluster.nowMs();
    if (this.#gate.isIdle) this.#lastPollMs = nowMs;
    return nowMs - this.#lastPollMs;
  }

  #status(): ConsumerHealth['status'] {
    this.checkSession();
    if (this.#closing.signal.aborted) return 'closed';
    if (this.#failure !== undefined) return 'failed';
    if (this.#session === undefined) return 'idle';
    if (this.#session.membership.isLost) return 'lost';
    return this.#session.rebalancer.isStable ? 'stable' : 'rebalancing';
  }

  #newSession(application?: ApplicationMember): Session {
    const stop = new AbortController();
    const { signal } = stop;
    const topics = new SubscribedTopics(this.#cluster, {
      signal,
      excludeInternal: this.#config['exclude.internal.topics'],
      maxAgeMs: this.#config['metadata.max.age.ms'],
      onChange: (reason) => rebalancer.subscriptionChanged(reason),
    });
    const handover: Handover = new Handover(this.#cluster, this.#config, {
      host: this.#host,
      gate: this.#gate,
      commits: this.#processed,
      signal,
      membership: () => rebalancer.membership,
      listener: () => session.listener,
      inListenerContext: (call) => session.inListenerContext(call),
      onAssigned: () => this.loadCommitted(),
      onFailure: (error) => {
        this.#failure ??= error;
      },
    });
    const sincePollMs = (): number => this.#sincePollMs();
    const parts = { link: this.#link, host: this.#host, handover, topics, sincePollMs, signal };
    const rebalancer: Rebalancer = this.#newRebalancer(parts, application?.protocol);
    const session: Session = {
      rebalancer,
      membership: rebalancer.membership,
      handover,
      topics,
      stop,
      application,
      listener: {},
      inListenerContext: captureContext(),
      hasPolled: false,
      droppedTopics: new Set(),
    };
    return session;
  }

  #newRebalancer(parts: RebalancerParts, protocol: ApplicationMember['protocol'] | undefined): Rebalancer {
    const [cluster, config] = [this.#cluster, this.#config];
    if (protocol?.kind === 'streams') return new StreamsRebalancer(cluster, config, protocol, parts);
    if (protocol !== undefined) return new ClassicRebalancer(cluster, config, protocol, parts);
    if (config['group.protocol'] === 'consumer') return new ServerAssignedRebalancer(cluster, config, parts);
    return new ClassicRebalancer(cluster, config, { kind: 'classic', assignors: this.#assignors }, parts);
  }

  async #run(session: Session): Promise<void> {
    const { rebalancer, handover, membership } = session;
    const { signal } = session.stop;
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      try {
        // The first connection is opened by the first poll.
        if (isFirst) await handover.enter();
        if (isFirst) handover.leave();
        await rebalancer.rebalance();
      } catch (cause) {
        if (signal.aborted) return;
        const error = errorFromRpc(cause);
        await this.#fail(signal, handover, membership, session.application?.explain(error) ?? error).catch(
          () => undefined,
        );
      }
    }
  }

  async #fail(signal: AbortSignal, handover: Handover, membership: GroupMembership, error: KafkaError): Promise<void> {
    this.#cluster.logger.error(
      { err: error, group: this.#config['group.id'] },
      'could not maintain the group membership',
    );
    this.#failure = error;
    // Heartbeats have stopped, so the coordinator will assign the partitions to other members.
    if (this.#host.assignment().length > 0 && !membership.isLost) membership.lose(error.message);
    this.#host.wake();
    await new Promise<void>((resolve) => {
      this.#onFailureTaken = resolve;
      signal.addEventListener('abort', () => resolve(), { once: true });
    });
    // The next poll starts another attempt.
    await handover.enter();
    handover.leave();
  }

  async #load(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      // A partition that `assign` has removed and added again starts at the offset of its last commit.
      if (!this.isSubscribed && !this.#commits.isIdle) await this.#commits.settled();
      const partitions = this.#host.awaitingCommitted();
      if (partitions.length === 0) return;
      try {
        this.#host.applyCommitted(await this.#commits.fetch(partitions, Number.POSITIVE_INFINITY));
        this.#host.wake();
      } catch (cause) {
        if (this.#closing.signal.aborted) return;
        const error = errorFromRpc(cause);
        if (this.isSubscribed && error.fatal) return;
        if (this.isSubscribed && (error instanceof CommitFailedError || error instanceof RebalanceInProgressError)) {
          // The next assignment may have arrived already, and has then left the loading to this loop.
          await sleep(this.#cluster.runtime.timers, this.#cluster.retryPauseMs(1), this.#closing.signal).catch(
            () => {},
          );
          continue;
        }
        this.#failure ??= error;
        this.#host.wake();
        return;
      }
      await sleep(this.#cluster.runtime.timers, 0, this.#closing.signal).catch(() => undefined);
    }
  }
}
