import {
  type CoordinatorSession,
  KnownQuorum,
  openSession,
  readTree,
  type SessionOptions,
} from '@naru/coordinator-client';
import { assert, sleep } from '@naru/runtime';
import type { LogManager } from '../log/log-manager.ts';
import type { BrokerProcess } from '../metadata/broker-process.ts';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { ForeignClusterError } from '../metadata/membership.ts';
import { applySnapshot } from '../metadata/metadata-builder.ts';
import { emptyImage, topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type BrokerIdentity, createIfMissing, prepareClaim } from '../metadata/registration.ts';
import { decodeClusterId } from '../metadata/znode-codecs.ts';
import { paths } from '../metadata/znode-paths.ts';
import { adopt, publishReport, recoveryPaths } from '../restore/adoption.ts';
import { reportOf } from '../restore/log-report.ts';
import { MetadataBackup } from '../restore/metadata-backup.ts';
import { hasAnchor, writeAnchor } from '../restore/metadata-witness.ts';
import type { BrokerContext } from './broker-context.ts';
import { RestoreStep } from './restore-step.ts';

const retryMs = 1_000;
const outdated =
  'the coordinators were restored to an older state, which lacks changes that this broker has seen; ' +
  "start the coordinators that have these changes or, if they are lost, run 'naru coordinator recover' (docs/operations/recovery.md)";

export interface CoordinatorLinkOptions {
  readonly sessions: SessionOptions;
  readonly clusterId: string;
  readonly identity: BrokerIdentity;
  readonly process: BrokerProcess;
  readonly logs: LogManager;
  readonly publisher: MetadataPublisher;
}

/**
 * Opens the sessions through which the broker registers. It follows changes of the quorum, and withholds a session of
 * outdated coordinators, and of restored coordinators until their metadata accounts for this broker's logs.
 */
export class CoordinatorLink {
  readonly #context: BrokerContext;
  readonly #options: CoordinatorLinkOptions;
  /** Contains only quorums that were verified to serve this cluster. */
  readonly #known = new KnownQuorum();
  readonly #backup: MetadataBackup;
  readonly #restore: RestoreStep;
  #opened: Promise<void> | undefined;
  /** The view of the latest session. */
  #latest = new KnownQuorum();
  #reportedGeneration = 0;
  /** The brokers that the recovery waits for. */
  #missing = '';
  #isOutdated = false;

  constructor(context: BrokerContext, options: CoordinatorLinkOptions) {
    const { runtime, config, logger } = context;
    this.#context = context;
    this.#options = options;
    this.#restore = new RestoreStep(context, options.logs);
    const delayMs = config['metadata.backup.delay.ms'];
    const directories = delayMs < 0 ? [] : config.dataDirectories;
    this.#backup = new MetadataBackup({
      ...options,
      runtime,
      directories,
      delayMs,
      known: this.#known,
      configured: options.sessions.servers,
      writeAnchor: async () => {
        const session = context.late.membership?.session;
        return session && writeAnchor(session, options.identity.brokerId);
      },
      logger,
    });
    context.health.conditions.watch('metadata-outdated', { trouble: () => (this.#isOutdated ? outdated : undefined) });
  }

  /** The client addresses of the current coordinators. */
  get addresses(): readonly string[] {
    return this.#known.addresses.length > 0 ? this.#known.addresses : this.#options.sessions.servers;
  }

  /** Also the configured addresses, and those that the latest session has reported before the registration. */
  get possibleAddresses(): readonly string[] {
    return [...new Set([...this.#latest.addresses, ...this.#options.sessions.servers])];
  }

  async open(signal: AbortSignal): Promise<CoordinatorSession> {
    const { coordinatorRuntime, runtime, config, logger, health } = this.#context;
    this.#opened ??= this.#backup.open();
    await this.#opened;
    const sessions = { ...this.#options.sessions, watchesElections: config['fast.failover.enable'] };
    for (;;) {
      const known = new KnownQuorum();
      known.learn(this.#known);
      known.clusterId = this.#latest.clusterId;
      const options = { ...sessions, known, witnessedZxid: this.#backup.zxid, signal };
      const session = await openSession(coordinatorRuntime, options, logger);
      let isReady = false;
      try {
        this.#isOutdated = await this.#lacksAnchor(session, known);
        isReady = !this.#isOutdated && (known.generation === 0 || (await this.#reconcile(session, known)));
      } catch (error) {
        if (!isCoordinatorError(error, 'node-exists', 'bad-version', 'connection-loss', 'session-expired')) throw error;
      } finally {
        if (!isReady) await session.close();
      }
      if (isReady) {
        health.begin('start-slow', undefined);
        this.#latest = known;
        return session;
      }
      await sleep(runtime.timers, this.#restore.shorten(retryMs) * (0.5 + runtime.random.nextFloat()), signal);
    }
  }

  /** The broker has registered through the latest session, which proves that the quorum serves this cluster. */
  onJoined(): void {
    const latest = this.#latest;
    // Until now, coordinators of another cluster have meant wrong settings, which end the start with an error.
    latest.clusterId = this.#options.clusterId;
    latest.onChange = () => this.#known.learn(latest);
    this.#known.learn(latest);
    void this.#backup.moveAnchor();
  }

  async close(): Promise<void> {
    await this.#restore.stop();
    await this.#backup.close();
  }

  /** A restore is an operator's decision to go back, and the registration rejects another cluster. */
  async #lacksAnchor(session: CoordinatorSession, { generation }: KnownQuorum): Promise<boolean> {
    const { anchor } = this.#backup;
    if (anchor <= generation || (await hasAnchor(session, this.#options.identity.brokerId, anchor))) return false;
    return (await servedCluster(session)) === this.#options.clusterId;
  }

  /** Returns whether the broker may register. It has no registration, so it neither leads nor follows. */
  async #reconcile(session: CoordinatorSession, known: KnownQuorum): Promise<boolean> {
    const { clusterId, identity, process, logs } = this.#options;
    const served = await servedCluster(session);
    if (served !== clusterId) {
      throw new ForeignClusterError(
        `the data directory belongs to cluster ${clusterId}, but the coordinators were restored as cluster ${served}`,
      );
    }
    if (known.generation > this.#known.generation) {
      this.#known.learn(known);
      await this.#backup.save();
    }
    if (await session.exists(recoveryPaths.done)) {
      await this.#restore.stop();
      if (!(await session.exists(recoveryPaths.adopted(identity.brokerId)))) await this.#joinLate(session);
      return true;
    }
    // The logs of a broker that has been registered are newer than any backup that the coordinators name.
    if (this.#backup.zxid === 0 && !(await this.#restore.advance(session))) return false;
    // An offline directory may hold the newest records, so only the operator can decide to continue without it.
    const mayReport = !logs.directories.hasOffline || (await session.exists(recoveryPaths.lost(identity.brokerId)));
    if (mayReport && this.#reportedGeneration !== known.generation) {
      const report = reportOf(logs.logs, this.#backup.catalog);
      await publishReport(session, identity.brokerId, report, () => prepareClaim(session, identity, process));
      this.#reportedGeneration = known.generation;
    }
    const missing = (await adopt(session, this.#context.logger)).join(',');
    if (missing !== this.#missing && missing !== '') {
      const fix = `start it with all its data directories or, if they are lost, run 'naru coordinator recover --without-brokers ${missing}', which gives up the records that have no other replica`;
      this.#context.health.begin(
        'start-slow',
        `the restored coordinators wait for the logs of broker ${missing} (${fix})`,
      );
    }
    this.#missing = missing;
    // Closing the session releases the lock.
    return false;
  }

  /** The recovery did not see this broker's logs, so an assignment without this broker does not justify a deletion. */
  async #joinLate(session: CoordinatorSession): Promise<void> {
    const { identity, logs, publisher } = this.#options;
    const { nodes, zxid } = await readTree(session);
    const image = applySnapshot(emptyImage, nodes, zxid, () => {});
    for (const { topic, topicId, partition } of [...logs.logs]) {
      const replicas = topicById(image, topicId)?.partitions[partition]?.replicas;
      if (replicas?.includes(identity.brokerId) || image.deletedTopicIds.has(topicId)) continue;
      this.#context.logger.warn({ topic, partition }, 'the recovery of the coordinators did not adopt this log');
      if (replicas === undefined) continue;
      // Replication still holds the log open.
      if (publisher.ready)
        throw new ForeignClusterError('the coordinators were restored without this broker; restart it');
      const { gate } = this.#context.late;
      assert(gate !== undefined, 'the removal gate exists before the broker joins');
      await gate.quarantine({ topic, topicId, partition });
    }
    await createIfMissing(session, recoveryPaths.adopted(identity.brokerId), new Uint8Array());
  }
}

export async function servedCluster(session: CoordinatorSession): Promise<string | undefined> {
  const node = await session.getData(paths.clusterId);
  return node && decodeClusterId(node.path, node.data);
}
