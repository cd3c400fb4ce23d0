import type { Logger } from '@naru/observability';
import { type Clock, sleep, type Timers } from '@naru/runtime';
import type { ClusterMembership } from '../metadata/membership.ts';
import { isAlive, type MetadataImage } from '../metadata/metadata-image.ts';
import { type MetadataPublisher, MetadataTimeoutError } from '../metadata/metadata-publisher.ts';
import { replicaSetOf } from '../metadata/set-aside.ts';
import { standingOf } from '../metadata/standing.ts';
import type { AdminDependencies } from '../requests/admin/admin-dependencies.ts';
import { electLeaders } from '../requests/admin/elect-leaders.ts';
import { type Leadership, leadershipsOf } from './leaderships.ts';

/** Shorter than the 30 seconds for which many tools wait for a response. */
const waitMsMax = 25_000;
const retryMs = 100;

export interface MaintenanceOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly membership: ClusterMembership;
  readonly admin: AdminDependencies;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/**
 * The maintenance mode of this broker. The broker leads no partition that has another in-sync replica, but keeps its
 * replicas in sync. The mark is stored in its registration, so the mode ends when the process exits.
 */
export class MaintenanceMode {
  readonly #options: MaintenanceOptions;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
  }

  get isOn(): boolean {
    return this.#options.membership.inMaintenance;
  }

  /** The partitions that this broker leads now. */
  get leaderships(): readonly Leadership[] {
    return leadershipsOf(this.#options.publisher.image, this.#options.brokerId);
  }

  /** Resolves when no more leaderships can move soon, or after 25 seconds. */
  async begin(): Promise<void> {
    const { brokerId } = this.#options;
    this.#options.logger.info({}, 'entering maintenance mode');
    this.#mark(true);
    await this.#until((image) => {
      if (!image.brokers.get(brokerId)?.inMaintenance) return false;
      return leadershipsOf(image, brokerId).every(({ kind }) => kind !== 'moving');
    }, waitMsMax);
  }

  /** Resolves when this broker leads the partitions that a preferred election would give it, or after 25 seconds. */
  async end(): Promise<void> {
    const { brokerId, publisher, admin, clock, timers, logger } = this.#options;
    logger.info({}, 'leaving maintenance mode');
    const deadlineMs = clock.monotonicMs() + waitMsMax;
    this.#mark(false);
    await this.#until((image) => image.brokers.get(brokerId)?.inMaintenance === undefined, waitMsMax);
    while (!this.isOn) {
      const partitions = electable(publisher.image, brokerId);
      const timeoutMs = Math.floor(deadlineMs - clock.monotonicMs());
      if (partitions.length === 0 || timeoutMs <= 0) return;
      await electLeaders(admin, { partitions, allPartitions: false, unclean: false, timeoutMs });
      // The controller may not have seen yet that maintenance mode has ended.
      await sleep(timers, retryMs);
    }
  }

  /** If the session expires meanwhile, the next registration contains the mark. */
  #mark(inMaintenance: boolean): void {
    const { membership, logger } = this.#options;
    membership.setMaintenance(inMaintenance).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not write the maintenance mode; it will be part of the next registration');
    });
  }

  async #until(isDone: (image: MetadataImage) => boolean, waitMs: number): Promise<void> {
    try {
      await this.#options.publisher.waitUntil(isDone, waitMs);
    } catch (error) {
      if (!(error instanceof MetadataTimeoutError)) throw error;
    }
  }
}

/** The partitions that have another leader although a preferred election would choose this broker. */
function electable(image: MetadataImage, brokerId: number): { topic: string; partition: number }[] {
  return [...image.topics.values()].flatMap((topic) =>
    topic.partitions.flatMap((each, partition) => {
      if (topic.markedForDeletion || each.replicas[0] !== brokerId || each.state?.leader === brokerId) return [];
      const set = replicaSetOf(topic.id, partition, each);
      const isInSync = set.isr.some((member) => member.brokerId === brokerId && isAlive(image, member));
      return isInSync && standingOf(image, set, brokerId).rank === 0 ? [{ topic: topic.name, partition }] : [];
    }),
  );
}
