import { formatMs } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { IllegalStateError } from '../errors.ts';
import { mustBe } from '../usage.ts';
import type { AnyDelivery, Finishing } from './partition-progress.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';

const checkIntervalMs = 1_000;
const logIntervalMs = 60_000;
const noOldest = { delivery: undefined, sinceMs: 0 };

export interface AcknowledgementLimits {
  readonly recordsMax: number;
  readonly warningMs: number;
  /** How long the limit of records may stop a consumer that receives no acknowledgement. */
  readonly stallMs: number;
}

/**
 * Receives the acknowledgements of a consumer. If they are explicit, it limits the unacknowledged records, and reports
 * those that seem to be forgotten.
 */
export class Acknowledgements implements Finishing {
  mode: Finishing['mode'];
  readonly #cluster: Cluster;
  readonly #limits: AcknowledgementLimits;
  readonly #onRoom: () => void;
  /** In the order of delivery. An acknowledged record costs nothing, even behind a forgotten one. */
  readonly #awaited = new Set<AnyDelivery>();
  /** A record that waits in a queue which advances is not forgotten, so its time starts when it is the oldest. */
  #oldest: { readonly delivery: AnyDelivery | undefined; readonly sinceMs: number } = noOldest;
  #stalledSinceMs: number | undefined;
  #checkAtMs = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #onNone: (() => void) | undefined;

  constructor(cluster: Cluster, mode: Finishing['mode'], limits: AcknowledgementLimits, onRoom: () => void) {
    this.mode = mode;
    this.#cluster = cluster;
    this.#limits = limits;
    this.#onRoom = onRoom;
  }

  get isExplicit(): boolean {
    return this.mode === 'explicit';
  }

  get count(): number {
    return this.#awaited.size;
  }

  /** The number of records that the application may still receive. */
  get room(): number {
    return this.isExplicit ? Math.max(0, this.#limits.recordsMax - this.#awaited.size) : Number.POSITIVE_INFINITY;
  }

  /** Describes a record that seems to be forgotten. */
  get reason(): string | undefined {
    const { delivery, sinceMs } = this.#oldest;
    const waitedMs = this.#cluster.nowMs() - sinceMs;
    if (delivery === undefined || !this.#awaited.has(delivery) || waitedMs < this.#limits.warningMs) return undefined;
    return this.#describe(delivery, waitedMs);
  }

  acknowledge(given: object | readonly object[]): boolean {
    if (!Array.isArray(given)) return this.#acknowledge(given);
    for (const record of given) this.#deliveryOf(record);
    return given.filter((record) => !this.#acknowledge(record)).length === 0;
  }

  awaits(record: object): boolean {
    return this.#deliveryOf(record).awaits(ReadRecord.markOf(record).offset);
  }

  onAwaited(delivery: AnyDelivery): void {
    if (this.isExplicit) this.#awaited.add(delivery);
  }

  onSettled(delivery: AnyDelivery): void {
    if (this.room === 0) this.#onRoom();
    this.#awaited.delete(delivery);
    this.#stalledSinceMs = undefined;
    if (this.#awaited.size === 0) this.endWait();
  }

  /** Called by polls. Throws if the limit has withheld records for too long. Returns the time of the next check. */
  check(hasRecords: () => boolean): number {
    if (!this.isExplicit) return Number.POSITIVE_INFINITY;
    const nowMs = this.#cluster.nowMs();
    if (nowMs < this.#checkAtMs) return this.#checkAtMs;
    this.#checkAtMs = nowMs + checkIntervalMs;
    const [delivery] = this.#awaited;
    if (delivery !== this.#oldest.delivery) this.#oldest = { delivery, sinceMs: nowMs };
    if (delivery === undefined) return this.#checkAtMs;
    this.#stalledSinceMs = this.room === 0 && hasRecords() ? (this.#stalledSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#stalledSinceMs ?? nowMs) >= this.#limits.stallMs) {
      this.#stalledSinceMs = undefined;
      const { topic, partition } = delivery.progress.state;
      throw new IllegalStateError(this.#describe(delivery, nowMs - this.#oldest.sinceMs), { topic, partition });
    }
    const { reason } = this;
    if (reason !== undefined && nowMs >= this.#loggedMs + logIntervalMs) this.#warn(delivery, reason);
    return this.#checkAtMs;
  }

  /** Resolves when all records are acknowledged, or at `endWait`. Only `close` waits. */
  async none(): Promise<void> {
    if (this.#awaited.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onNone = resolve;
    });
  }

  endWait(): void {
    this.#onNone?.();
  }

  close(): void {
    const [oldest] = this.#awaited;
    if (oldest === undefined) return;
    this.#warn(oldest, `the consumer has closed before ${nameOf(oldest)} was acknowledged; it will be read again`);
    for (const delivery of this.#awaited) delivery.close();
  }

  #acknowledge(record: object): boolean {
    const delivery = this.#deliveryOf(record);
    if (ReadRecord.markAcknowledged(record)) return false;
    const { offset } = ReadRecord.markOf(record);
    if (delivery.awaits(offset)) {
      delivery.acknowledge(offset);
      return true;
    }
    // The application is still working through what it received before a rebalance, so it has forgotten nothing yet.
    this.#oldest = noOldest;
    this.#stalledSinceMs = undefined;
    return false;
  }

  #deliveryOf(record: unknown): AnyDelivery {
    const delivery = ReadRecord.deliveryOf(Object(record)) as AnyDelivery | undefined;
    const usage = 'acknowledgements need the record objects that this consumer has returned, and no copies of them';
    mustBe(delivery?.progress.finishing === this, usage);
    return delivery as AnyDelivery;
  }

  #describe(delivery: AnyDelivery, waitedMs: number): string {
    const stop = `; reading has stopped at the maxUnacknowledgedRecords of ${this.#limits.recordsMax}`;
    const problem = `${nameOf(delivery)} has not been acknowledged for ${formatMs(waitedMs)}, so no commit passes it`;
    return `${problem}${this.room === 0 ? stop : ''}; call acknowledge for every record, also for those that you skip`;
  }

  #warn({ progress, offset }: AnyDelivery, message: string): void {
    const { topic, partition } = progress.state;
    this.#loggedMs = this.#cluster.nowMs();
    this.#cluster.logger.warn({ topic, partition, offset: String(offset), unacknowledged: this.count }, message);
  }
}

export function nameOf({ progress: { state }, offset }: Pick<AnyDelivery, 'progress' | 'offset'>): string {
  return `the record at offset ${offset} of ${state.topic}-${state.partition}`;
}
