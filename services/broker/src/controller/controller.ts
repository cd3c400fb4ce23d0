import type { ConfigDefinition, Settings } from '@naru/config';
import type { CoordinatorSession } from '@naru/coordinator-client';
import type { Logger, Metrics } from '@naru/observability';
import { type Clock, type Random, sleep, type Timer, type Timers } from '@naru/runtime';
import type { ClusterMembership } from '../metadata/membership.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { noLeader } from '../metadata/partition-state.ts';
import { slowBrokers } from '../metadata/slow-brokers.ts';
import { type Election, elect, resign } from './controller-election.ts';
import { ControllerTerm } from './controller-term.ts';
import type { ControllerSettings } from './core/controller-settings.ts';
import type { PartitionWrite } from './core/planner.ts';

const electionRetryMs = 100;

export interface ControllerOptions {
  readonly publisher: MetadataPublisher;
  readonly membership: ClusterMembership;
  /** The settings that a topic may override (`log/log-config.ts`). */
  readonly topicConfig: ConfigDefinition<Settings>;
  /** The broker settings that can be changed at run time (KIP-226). */
  readonly dynamicConfig: ConfigDefinition<Settings>;
  readonly settings: ControllerSettings;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics?: Metrics | undefined;
}

/**
 * Runs on every broker and starts an election whenever the cluster has no controller. While this broker is the
 * controller, a `ControllerTerm` does the work. Subscribe this class to the metadata after the log and replication. Its
 * view of being the controller may be stale, which is harmless because every write checks the controller epoch.
 */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #abort = new AbortController();
  #term: ControllerTerm | undefined;
  #isElecting = false;
  #preferredTimer: Timer | undefined;

  constructor(options: ControllerOptions) {
    this.#options = options;
    if (options.metrics !== undefined) this.#registerMetrics(options.metrics);
  }

  start(): void {
    const { publisher, membership } = this.#options;
    publisher.subscribe((image, delta) => this.#onMetadata(image, delta));
    membership.subscribe({
      onJoined: () => this.#maybeElect(),
      onLost: () => this.#term?.end(new Error('the session has expired')),
    });
    this.#maybeElect();
  }

  /** Undefined unless this broker is the controller according to its own metadata. */
  get term(): ControllerTerm | undefined {
    return this.#term;
  }

  /**
   * Stops starting new work and resigns. Does not wait for the response, because the session is closed next, which also
   * deletes `/controller`.
   */
  stop(): void {
    this.#abort.abort(new Error('the broker is stopping'));
    this.#preferredTimer?.cancel();
    const election = this.#term?.election;
    const { session } = this.#options.membership;
    this.#term?.end(new Error('the broker is stopping'));
    if (election === undefined || session === undefined) return;
    resign(session, election).catch((error: unknown) => this.#options.logger.warn({ err: error }, 'could not resign'));
  }

  #onMetadata(image: MetadataImage, delta: MetadataDelta): void {
    this.#term?.onMetadata(image, delta);
    if (delta.controllerChanged || this.#replacedEpoch() !== undefined) this.#maybeElect();
  }

  /** The epoch of a controller that is silent or slow while this broker is not. */
  #replacedEpoch(): number | undefined {
    const { publisher, membership } = this.#options;
    const { brokers, controllerId, controllerEpoch } = publisher.image;
    const slow = slowBrokers(brokers);
    const { self } = membership;
    return self !== undefined && slow.has(controllerId) && !slow.has(self.brokerId) ? controllerEpoch : undefined;
  }

  /** True if no working controller exists, or if this broker won the election but the response was lost. */
  #isElectionDue(): boolean {
    const { publisher, membership } = this.#options;
    const { controllerId } = publisher.image;
    if (this.#replacedEpoch() !== undefined) return true;
    return membership.self !== undefined && (controllerId === noLeader || controllerId === membership.self.brokerId);
  }

  #maybeElect(): void {
    if (this.#term !== undefined || this.#isElecting || !this.#isElectionDue()) return;
    this.#isElecting = true;
    this.#elect()
      .catch((error: unknown) => {
        if (!this.#abort.signal.aborted) this.#options.logger.error({ err: error }, 'controller election failed');
      })
      .finally(() => {
        this.#isElecting = false;
      });
  }

  async #elect(): Promise<void> {
    const { membership, clock, timers, logger } = this.#options;
    while (!this.#abort.signal.aborted && this.#term === undefined && this.#isElectionDue()) {
      const { self, session } = membership;
      if (self === undefined || session === undefined) return;
      const result = await elect(session, self, clock.wallMs(), this.#replacedEpoch()).catch((error: unknown) => {
        logger.error({ err: error }, 'controller election failed; retrying');
        return { kind: 'lost' } as const;
      });
      if (result.kind === 'elected') {
        await this.#becomeController(session, result.election);
        return;
      }
      // After the delay, the metadata normally names the winner. Otherwise no controller exists yet and the loop
      // retries.
      await sleep(timers, electionRetryMs, this.#abort.signal);
    }
  }

  async #becomeController(session: CoordinatorSession, election: Election): Promise<void> {
    const { publisher, membership, topicConfig, dynamicConfig, settings, clock, random, logger } = this.#options;
    await publisher.waitFor(election.czxid);
    if (membership.session !== session || this.#abort.signal.aborted) return;
    if (publisher.image.controllerEpochVersion !== election.epochVersion) return;
    const term = new ControllerTerm({
      session,
      election,
      publisher,
      topicConfig,
      dynamicConfig,
      settings,
      clock,
      timers: this.#options.timers,
      random,
      logger: logger.child({ controllerEpoch: election.epoch }),
      onEnd: (reason) => this.#onTermEnd(term, session, reason),
      onElection: (write) => this.#countElection(write),
    });
    this.#term = term;
    logger.info({ controllerEpoch: election.epoch }, 'elected as controller');
    term.start();
    this.#schedulePreferred(term);
  }

  #onTermEnd(term: ControllerTerm, session: CoordinatorSession, reason: Error): void {
    if (this.#term !== term) return;
    this.#term = undefined;
    this.#preferredTimer?.cancel();
    this.#options.logger.info(
      { controllerEpoch: term.election.epoch, reason: reason.message },
      'no longer the controller',
    );
    if (this.#abort.signal.aborted || session.state === 'expired' || session.state === 'closed') return;
    // Otherwise a failed term would leave the cluster without a working controller until the session expires.
    resign(session, term.election)
      .catch((error: unknown) => this.#options.logger.warn({ err: error }, 'could not resign'))
      .finally(() => this.#options.timers.after(electionRetryMs, () => this.#maybeElect()));
  }

  #schedulePreferred(term: ControllerTerm): void {
    const { settings, timers } = this.#options;
    if (!settings.autoLeaderRebalance) return;
    this.#preferredTimer = timers.after(settings.leaderImbalanceCheckIntervalMs, () => {
      if (this.#term !== term) return;
      term.electPreferredLeaders();
      this.#schedulePreferred(term);
    });
  }

  #leaderElections: { add(): void } | undefined;
  #uncleanElections: { add(): void } | undefined;

  #countElection(write: PartitionWrite): void {
    if (write.before?.leader === write.after.leader) return;
    this.#leaderElections?.add();
    if (write.reason === 'elected-unclean') this.#uncleanElections?.add();
  }

  #registerMetrics(metrics: Metrics): void {
    const image = (): MetadataImage => this.#options.publisher.image;
    const ifActive = (count: () => number) => (): number => (this.#term === undefined ? 0 : count());
    const bean = 'kafka.controller:type=KafkaController,name=';
    metrics.gauge(
      `${bean}ActiveControllerCount`,
      'Whether this broker is the controller',
      ifActive(() => 1),
    );
    metrics.gauge(
      `${bean}GlobalTopicCount`,
      'Number of topics in the cluster',
      ifActive(() => image().topics.size),
    );
    metrics.gauge(
      `${bean}GlobalPartitionCount`,
      'Number of partitions in the cluster',
      ifActive(() => countPartitions(image(), () => true)),
    );
    metrics.gauge(
      `${bean}OfflinePartitionsCount`,
      'Partitions without a leader',
      ifActive(() => countPartitions(image(), (leader) => leader === noLeader)),
    );
    metrics.gauge(
      `${bean}PreferredReplicaImbalanceCount`,
      'Partitions whose leader is not the preferred replica',
      ifActive(() => countPartitions(image(), (leader, preferred) => leader !== preferred)),
    );
    const stats = 'kafka.controller:type=ControllerStats,name=';
    this.#leaderElections = metrics.counter(`${stats}LeaderElectionsPerSec`, 'Leader elections by this controller');
    this.#uncleanElections = metrics.counter(
      `${stats}UncleanLeaderElectionsPerSec`,
      'Unclean leader elections, which may have lost records',
    );
  }
}

function countPartitions(
  image: MetadataImage,
  isCounted: (leader: number, preferred: number | undefined) => boolean,
): number {
  let count = 0;
  for (const topic of image.topics.values()) {
    for (const { state, replicas } of topic.partitions)
      if (isCounted(state?.leader ?? noLeader, replicas[0])) count += 1;
  }
  return count;
}
