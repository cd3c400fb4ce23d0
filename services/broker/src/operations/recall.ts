import type { Logger } from '@naru/observability';
import type { Timer, Timers } from '@naru/runtime';
import type { ClusterMembership } from '../metadata/membership.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { type MetadataPublisher, MetadataTimeoutError } from '../metadata/metadata-publisher.ts';
import { replicaSetOf } from '../metadata/set-aside.ts';
import { confirmedReports } from '../metadata/slow-brokers.ts';
import { standingOf } from '../metadata/standing.ts';

/** How long a restart is expected after its last announcement. */
const announcedMs = 60_000;

export interface RecallOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly membership: ClusterMembership;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Brings the slow brokers that were set aside back into the ISRs, so that they can stand in for this broker. */
export class Recall {
  readonly #options: RecallOptions;
  #expiry: Timer | undefined;

  constructor(options: RecallOptions) {
    this.#options = options;
  }

  /** Announces a restart of this broker. Has no effect unless another broker is slow. */
  announce(): void {
    if (this.#recallable(this.#options.publisher.image).length === 0) return;
    if (this.#expiry === undefined) this.#mark(true);
    this.#expiry?.cancel();
    this.#expiry = this.#options.timers.after(announcedMs, () => {
      this.#expiry = undefined;
      this.#mark(false);
    });
  }

  /** Announces a restart, and resolves when the slow brokers are in sync or `timeoutMs` has passed. */
  async complete(timeoutMs: number): Promise<void> {
    this.announce();
    try {
      await this.#options.publisher.waitUntil((image) => this.#isComplete(image), timeoutMs);
    } catch (error) {
      if (!(error instanceof MetadataTimeoutError)) throw error;
      this.#options.logger.warn({ timeoutMs }, 'a slow broker has not caught up; stopping without it');
    }
  }

  close(): void {
    this.#expiry?.cancel();
  }

  #isComplete(image: MetadataImage): boolean {
    return this.#recallable(image).every((id) =>
      [...image.topics.values()].every((topic) =>
        topic.partitions.every((partition, index) => {
          const { replicas, state } = partition;
          const isShared = replicas.includes(id) && replicas.includes(this.#options.brokerId);
          if (!isShared || state?.isr.some(({ brokerId }) => brokerId === id)) return true;
          // An impairment may be about to end, but a recall does not help a replica with a more serious fault.
          const { reason } = standingOf(image, replicaSetOf(topic.id, index, partition), id);
          return reason !== 'slow' && reason !== 'impaired';
        }),
      ),
    );
  }

  #recallable({ brokers }: MetadataImage): readonly number[] {
    return confirmedReports(brokers)
      .filter(({ brokerId, stage }) => stage !== 'silent' && brokerId !== this.#options.brokerId)
      .map(({ brokerId }) => brokerId)
      .filter((id) => !brokers.get(id)?.stopping);
  }

  #mark(restartsSoon: boolean): void {
    const { membership, logger } = this.#options;
    logger.info(
      {},
      restartsSoon ? 'recalling the slow brokers for a restart' : 'the announced restart has not happened',
    );
    membership.announceRestart(restartsSoon).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not announce the restart; it will be part of the next registration');
    });
  }
}
