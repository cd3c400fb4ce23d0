import { CoordinatorError, type CoordinatorSession } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { backoffMs, type Random, sleep, type Timers } from '@naru/runtime';
import { isCoordinatorError } from './coordinator-errors.ts';
import { formatEndpointUri } from './endpoint.ts';
import type { Impairments } from './impairments.ts';
import type { LogEnds } from './log-ends.ts';
import { isAlive } from './metadata-image.ts';
import type { MetadataPublisher } from './metadata-publisher.ts';
import { expelOldBrokers, refuseOldBrokers } from './old-brokers.ts';
import type { Member } from './partition-state.ts';
import {
  type BrokerIdentity,
  ensureClusterId,
  ensureTree,
  type Registrant,
  RegistrationError,
  registerBroker,
  updateRegistration,
} from './registration.ts';
import type { SlowReport } from './slow-reports.ts';
import type { DamagedReplicas, TruncationRefusals } from './znode-codecs.ts';
import { paths } from './znode-paths.ts';

const retryMinMs = 50;
const retryMaxMs = 2_000;

/**
 * Added to two session timeouts, because a leader change among the coordinators restarts the timeout of the old session
 * (row 27).
 */
const idTakenMarginMs = 5_000;

/**
 * The broker's logs belong to a different cluster than the coordinators, or the coordinators have lost some or all of
 * their data.
 */
export class ForeignClusterError extends Error {
  override readonly name = 'ForeignClusterError';
  readonly code = 'foreign-cluster';
}

export interface MembershipListener {
  /** Called when the broker is registered with a new epoch and the metadata contains it. */
  onJoined?(self: Member, session: CoordinatorSession): void;
  /**
   * Called when the session has expired, or another process has taken the registration. The broker leads no partition
   * until it has registered again, with a new epoch.
   */
  onLost?(former: Member): void;
  /** Called when the broker cannot register again and retries would not help. It should stop. */
  onFatal?(error: Error): void;
}

export interface MembershipOptions extends Registrant {
  /** Connects to the coordinators. May take as long as necessary. */
  readonly openSession: (signal: AbortSignal) => Promise<CoordinatorSession>;
  readonly identity: BrokerIdentity;
  /** The end offsets of this broker's logs. Read for each registration, and by `reportLogEnds`. */
  readonly logEnds?: () => LogEnds;
  /** From the data directory; undefined when the directory is new. */
  readonly clusterId: string | undefined;
  /**
   * The session timeout in milliseconds. It bounds how long the broker id may stay registered by another process
   * before that is an error. A broker that was killed and restarts with an empty disk finds its own old registration
   * until the old session expires.
   */
  readonly sessionTimeoutMs: number;
  readonly publisher: MetadataPublisher;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * The broker's membership in the cluster: a session, a registration that exists as long as the session, and the
 * metadata that is watched through it. When the session expires or the registration is taken, all three are replaced,
 * and the broker is a new incarnation.
 */
export class ClusterMembership {
  readonly #options: MembershipOptions;
  readonly #listeners: MembershipListener[] = [];
  readonly #abort = new AbortController();
  #identity: BrokerIdentity;
  #clusterId: string | undefined;
  #session: CoordinatorSession | undefined;
  #self: Member | undefined;
  #registrationError: Error | undefined;
  /** The most recently requested write of the registration, and the write that has not started yet. */
  #lastWrite: Promise<void> = Promise.resolve();
  #nextWrite: Promise<void> | undefined;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#identity = options.identity;
    this.#clusterId = options.clusterId;
    options.publisher.subscribe((image) => this.#session && expelOldBrokers(this.#session, image, options.logger));
  }

  /** Undefined before `start` and while an expired session is being replaced. */
  get session(): CoordinatorSession | undefined {
    return this.#session;
  }

  /**
   * The current incarnation of this broker. Set before the first image that contains it is published; undefined as soon
   * as the registration is known to be gone.
   */
  get self(): Member | undefined {
    return this.#self;
  }

  /**
   * The error of the last registration attempt, while registration is being retried. For example, the broker id belongs
   * to another broker, or the connection to the coordinators was lost.
   */
  get registrationError(): Error | undefined {
    return this.#registrationError;
  }

  /** Known after `start`. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  subscribe(listener: MembershipListener): void {
    this.#listeners.push(listener);
  }

  /**
   * Registers for the first time. Fails with `RegistrationError` `broker-id-taken` or `ForeignClusterError`. All other
   * errors are retried.
   */
  async start(): Promise<Member> {
    return this.#join();
  }

  /**
   * Publishes which replicas on this broker are damaged, so that the controller does not elect them as if they were
   * complete.
   */
  async reportDamaged(damaged: DamagedReplicas): Promise<void> {
    await this.#changeIdentity({ damaged });
  }

  /** Publishes the faults of this broker's disk and links, so that other replicas can continue without it. */
  async reportImpairments(impairments: Impairments | undefined): Promise<void> {
    await this.#changeIdentity({ impairments });
  }

  /** Publishes the brokers that this broker finds slow or silent, so that they can be set aside. */
  async reportSlow(slowReports: readonly SlowReport[]): Promise<void> {
    await this.#changeIdentity({ slowReports });
  }

  /** Publishes that this broker is about to restart, which recalls the brokers that were set aside. */
  async announceRestart(restartsSoon: boolean): Promise<void> {
    await this.#changeIdentity({ restartsSoon });
  }

  /** Publishes which replicas refuse to truncate their logs, so that the controller replaces their leaders. */
  async reportRefusals(refusals: TruncationRefusals): Promise<void> {
    await Promise.all([this.#changeIdentity({ refusals }), refusals.size > 0 && this.reportLogEnds()]);
  }

  /** Publishes the current ends of this broker's logs, so that an election can compare them. */
  async reportLogEnds(): Promise<void> {
    await this.#changeIdentity({ logEndsZxid: this.#options.publisher.image.zxid });
  }

  /** Publishes that this incarnation no longer waits for the missing replicas of its partitions. */
  async reportWaited(hasWaited: boolean): Promise<void> {
    await this.#changeIdentity({ hasWaited });
  }

  /** In maintenance mode, the controller moves leadership to other brokers. The mode ends when the process exits. */
  async setMaintenance(inMaintenance: boolean): Promise<void> {
    await this.#changeIdentity({ inMaintenance: inMaintenance || undefined });
  }

  get inMaintenance(): boolean {
    return this.#identity.inMaintenance === true;
  }

  /**
   * If the broker is not registered, its next registration includes the change. Changes that arrive during a write
   * share the next write, because thousands of replicas can be repaired within seconds.
   */
  #changeIdentity(change: Partial<BrokerIdentity>): Promise<void> {
    this.#identity = { ...this.#identity, ...change };
    if (this.#nextWrite !== undefined) return this.#nextWrite;
    const write = this.#lastWrite.then(async () => {
      this.#nextWrite = undefined;
      const [session, self] = [this.#session, this.#self];
      if (session !== undefined && self !== undefined) await this.#publishIdentity(session, self);
    });
    this.#nextWrite = write;
    this.#lastWrite = write.catch(() => {});
    return write;
  }

  /** Every attempt writes the newest state, so that an older concurrent change cannot overwrite a newer change. */
  async #publishIdentity(session: CoordinatorSession, self: Member): Promise<void> {
    await updateRegistration(session, self, (registration) => {
      const { damaged, refusals, inMaintenance, impairments, hasWaited, slowReports, restartsSoon } = this.#identity;
      const reports = { damaged, refusals, inMaintenance, impairments, hasWaited, slowReports, restartsSoon };
      const { logEndsZxid } = this.#identity;
      const logEnds = logEndsZxid === registration.logEndsZxid ? registration.logEnds : this.#options.logEnds?.();
      return { ...registration, ...reports, logEnds, logEndsZxid };
    });
  }

  /** Whether the session is attached to a coordinator that responds. */
  get isConnected(): boolean {
    return this.#session?.state === 'connected';
  }

  /**
   * Resolves with true when the metadata includes every change from before the call, which works because the watch
   * delivers those changes before the response to a read. Resolves with false if the session has expired. Waits
   * indefinitely while no coordinator responds.
   */
  async catchUp(): Promise<boolean> {
    if (this.#session === undefined) return false;
    try {
      await this.#session.exists(paths.clusterId);
      return true;
    } catch (error) {
      if (!isCoordinatorError(error)) throw error;
      return false;
    }
  }

  /** Closes the session, which removes the registration immediately. */
  async stop(): Promise<void> {
    this.#abort.abort(new Error('the broker is shutting down'));
    this.#self = undefined;
    const session = this.#session;
    this.#session = undefined;
    await session?.close();
  }

  async #join(): Promise<Member> {
    const { sessionTimeoutMs, logger, timers } = this.#options;
    const idTakenWaitMs = 2 * sessionTimeoutMs + idTakenMarginMs;
    let waitedMs = 0;
    for (let retry = 0; ; retry++) {
      const session = await this.#options.openSession(this.#abort.signal);
      try {
        const self = await this.#joinThrough(session);
        this.#registrationError = undefined;
        return self;
      } catch (error) {
        this.#registrationError = error instanceof Error ? error : new Error(String(error));
        void session.close().catch(() => {});
        this.#self = undefined;
        this.#session = undefined;
        const code = error instanceof RegistrationError ? error.code : undefined;
        const mayEnd = code === 'old-brokers' || (code === 'broker-id-taken' && waitedMs < idTakenWaitMs);
        if (!isCoordinatorError(error) && !mayEnd) throw error;
        const delayMs = backoffMs(retry, retryMinMs, retryMaxMs);
        logger.warn({ err: error, retryMs: delayMs }, 'could not register with the coordinators; retrying');
        await sleep(timers, delayMs, this.#abort.signal);
        if (code !== 'old-brokers') waitedMs += delayMs;
      }
    }
  }

  async #joinThrough(session: CoordinatorSession): Promise<Member> {
    const { publisher, logger, process } = this.#options;
    await this.#checkCluster(session);
    if (!process.hasRegistered) await refuseOldBrokers(session, this.#identity.brokerId);
    const registered = this.#identity;
    const { brokerId } = registered;
    const incarnation = { ...registered, logEnds: this.#options.logEnds?.() };
    const self: Member = { brokerId, brokerEpoch: await registerBroker(session, incarnation, this.#options) };
    process.registered(self.brokerEpoch);
    this.#checkProgress(self.brokerEpoch);
    this.#abort.signal.throwIfAborted();
    // The identity may have changed during the registration, for example by a damage report. Without an update, the
    // controller could elect a damaged replica.
    for (let published = registered; published !== this.#identity; ) {
      published = this.#identity;
      await this.#publishIdentity(session, self);
    }
    this.#session = session;
    this.#self = self;
    const loss = this.#watchLoss(session, self);
    publisher.attach(session);
    // `loss` keeps the result of the race for the life of the session, so that result must not be the image.
    await Promise.race([publisher.waitFor(self.brokerEpoch).then(() => {}), loss]);
    // Until here, a loss fails this attempt and `#join` retries. Two concurrent attempts would replace each other's
    // registration (row 10).
    if (this.#isLost(session, self)) throw new CoordinatorError('session-expired', `session ${session.id} has ended`);
    void loss.then(() => this.#rejoin());
    logger.info({ brokerId, brokerEpoch: self.brokerEpoch, session: session.id }, 'broker registered');
    const published = publisher.image.brokers.get(brokerId);
    if (incarnation.logEnds !== undefined && published !== undefined && published.logEnds === undefined) {
      logger.warn(
        { brokerId },
        'too many partitions to register their log end offsets: elections cannot compare these logs',
      );
    }
    if (this.#self === self) for (const listener of this.#listeners) listener.onJoined?.(self, session);
    return self;
  }

  async #checkCluster(session: CoordinatorSession): Promise<void> {
    await ensureTree(session);
    if (this.#clusterId !== undefined && (await session.exists(paths.clusterId)) === undefined) {
      throw new ForeignClusterError(
        `the data directory belongs to cluster ${this.#clusterId}, which the coordinators do not know: ` +
          "they belong to another cluster or have lost their data; check 'coordinator.connect', or see 'naru coordinator recover'",
      );
    }
    const clusterId = await ensureClusterId(session, this.#options.random);
    if (this.#clusterId !== undefined && clusterId !== this.#clusterId) {
      throw new ForeignClusterError(
        `the data directory belongs to cluster ${this.#clusterId}, the coordinators serve cluster ${clusterId}`,
      );
    }
    this.#clusterId = clusterId;
  }

  /**
   * A new registration has a higher zxid than all metadata seen before, unless the coordinators were restored from an
   * older copy of their data. In that case epochs repeat. The leaders and replicas that this process knows would appear
   * newer than all later decisions, and no partition would be served.
   */
  #checkProgress(brokerEpoch: number): void {
    const { zxid } = this.#options.publisher.image;
    if (brokerEpoch > zxid) return;
    throw new ForeignClusterError(
      `the coordinators were restored to an older state: they are at zxid ${brokerEpoch}, and this broker has seen zxid ${zxid}; ` +
        "stop them, run 'naru coordinator recover' (docs/operations/recovery.md), and restart the broker",
    );
  }

  #isLost(session: CoordinatorSession, self: Member): boolean {
    const { image } = this.#options.publisher;
    return session.state === 'expired' || (image.zxid >= self.brokerEpoch && !isAlive(image, self));
  }

  /** Ends the incarnation as soon as its session expires or its registration is gone, and then resolves. */
  #watchLoss(session: CoordinatorSession, self: Member): Promise<void> {
    const { publisher, logger } = this.#options;
    return new Promise((resolve) => {
      const check = (): void => {
        if (!this.#isLost(session, self)) return;
        unsubscribe();
        if (this.#session !== session) return;
        this.#session = undefined;
        this.#self = undefined;
        const other = publisher.image.brokers.get(self.brokerId);
        if (other !== undefined && other.epoch > self.brokerEpoch) {
          const endpoints = other.endpoints.map(formatEndpointUri);
          logger.error({ ...self, endpoints }, 'another process has taken the registration of this broker');
        } else logger.warn({ ...self }, 'coordinator session expired; registering again');
        for (const listener of this.#listeners) listener.onLost?.(self);
        void session.close().catch(() => {});
        resolve();
      };
      const unsubscribe = publisher.subscribe(check);
      session.onState(check);
      check();
    });
  }

  #rejoin(): void {
    this.#join().catch((error: unknown) => {
      if (this.#abort.signal.aborted) return;
      const fatal = error instanceof Error ? error : new RegistrationError('contended', String(error));
      this.#options.logger.error({ err: fatal }, 'could not register again');
      for (const listener of this.#listeners) listener.onFatal?.(fatal);
    });
  }
}
