import { formatMs } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import { IllegalStateError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { mustBe } from '../usage.ts';
import type { Mark, Unacknowledged } from './partition-progress.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';

const checkIntervalMs = 1_000;
const logIntervalMs = 60_000;
const noOldest = { ticket: undefined, sinceMs: 0 };

/**
 * One delivery of a record. The record refers to its ticket, because the application may change its fields. The ticket
 * does not refer to the record, which would keep a whole fetch response in memory.
 */
class Ticket implements Mark {
  readonly offset: bigint;
  readonly leaderEpoch: number;
  readonly of: UnacknowledgedRecords;
  isAcknowledged = false;

  constructor({ offset, leaderEpoch }: Mark, of: UnacknowledgedRecords) {
    this.offset = offset;
    this.leaderEpoch = leaderEpoch;
    this.of = of;
  }

  /** Returns false if the consumer was not waiting for the record. */
  settle(): boolean {
    return this.of.remove(this);
  }
}

/** The records of one partition that the application has received and not acknowledged. */
export class UnacknowledgedRecords implements Unacknowledged {
  readonly consumer: Acknowledgements;
  readonly place: TopicPartition;
  readonly #tickets = new Set<Ticket>();

  constructor(consumer: Acknowledgements, place: TopicPartition) {
    this.consumer = consumer;
    this.place = place;
  }

  add(record: ConsumerRecord<unknown, unknown>): Ticket {
    const ticket = new Ticket(record, this);
    ReadRecord.setTicket(record, ticket);
    this.#tickets.add(ticket);
    this.consumer.onAdded(ticket);
    return ticket;
  }

  remove(ticket: Ticket): boolean {
    if (!this.#tickets.delete(ticket)) return false;
    this.consumer.onRemoved(ticket);
    return true;
  }

  removeBetween(from: number, to = Number.POSITIVE_INFINITY): void {
    for (const ticket of this.#tickets) if (ticket.offset >= from && ticket.offset < to) this.remove(ticket);
  }

  /** Returns the lowest offset, or else `limit`. The search is made for a commit, and not for each record. */
  first(limit: Mark): Mark {
    let first = limit;
    for (const ticket of this.#tickets) if (ticket.offset < first.offset) first = ticket;
    return { offset: first.offset, leaderEpoch: first.leaderEpoch };
  }
}

export interface AcknowledgementLimits {
  readonly recordsMax: number;
  readonly warningMs: number;
  /** How long the limit of records may stop a consumer that receives no acknowledgement. */
  readonly stallMs: number;
}

/** Limits the unacknowledged records of a consumer, and reports those that seem to be forgotten. */
export class Acknowledgements {
  readonly #cluster: Cluster;
  readonly #limits: AcknowledgementLimits;
  readonly #onRoom: () => void;
  /** In the order of delivery. An acknowledged record costs nothing, even behind a forgotten one. */
  readonly #tickets = new Set<Ticket>();
  /** A record that waits in a queue which advances is not forgotten, so its time starts when it is the oldest. */
  #oldest: { readonly ticket: Ticket | undefined; readonly sinceMs: number } = noOldest;
  #stalledSinceMs: number | undefined;
  #checkAtMs = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #onNone: (() => void) | undefined;

  constructor(cluster: Cluster, limits: AcknowledgementLimits, onRoom: () => void) {
    this.#cluster = cluster;
    this.#limits = limits;
    this.#onRoom = onRoom;
  }

  get count(): number {
    return this.#tickets.size;
  }

  /** The number of records that the application may still receive. */
  get room(): number {
    return Math.max(0, this.#limits.recordsMax - this.#tickets.size);
  }

  /** Describes a record that seems to be forgotten. */
  get reason(): string | undefined {
    const { ticket, sinceMs } = this.#oldest;
    const waitedMs = this.#cluster.nowMs() - sinceMs;
    if (ticket === undefined || !this.#tickets.has(ticket) || waitedMs < this.#limits.warningMs) return undefined;
    return this.#describe(ticket, waitedMs);
  }

  acknowledge(given: object | readonly object[]): boolean {
    if (!Array.isArray(given)) return this.#acknowledge(this.#ticketOf(given));
    return given.map((record) => this.#ticketOf(record)).filter((ticket) => !this.#acknowledge(ticket)).length === 0;
  }

  awaits(record: object): boolean {
    return this.#tickets.has(this.#ticketOf(record));
  }

  onAdded(ticket: Ticket): void {
    this.#tickets.add(ticket);
  }

  onRemoved(ticket: Ticket): void {
    if (this.room === 0) this.#onRoom();
    this.#tickets.delete(ticket);
    this.#stalledSinceMs = undefined;
    if (this.#tickets.size === 0) this.endWait();
  }

  /** Called by polls. Throws if the limit has withheld records for too long. Returns the time of the next check. */
  check(hasRecords: () => boolean): number {
    const nowMs = this.#cluster.nowMs();
    if (nowMs < this.#checkAtMs) return this.#checkAtMs;
    this.#checkAtMs = nowMs + checkIntervalMs;
    const [ticket] = this.#tickets;
    if (ticket !== this.#oldest.ticket) this.#oldest = { ticket, sinceMs: nowMs };
    if (ticket === undefined) return this.#checkAtMs;
    this.#stalledSinceMs = this.room === 0 && hasRecords() ? (this.#stalledSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#stalledSinceMs ?? nowMs) >= this.#limits.stallMs) {
      this.#stalledSinceMs = undefined;
      throw new IllegalStateError(this.#describe(ticket, nowMs - this.#oldest.sinceMs), ticket.of.place);
    }
    const { reason } = this;
    if (reason !== undefined && nowMs >= this.#loggedMs + logIntervalMs) this.#warn(ticket, reason);
    return this.#checkAtMs;
  }

  /** Resolves when all records are acknowledged, or at `endWait`. Only `close` waits. */
  async none(): Promise<void> {
    if (this.#tickets.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onNone = resolve;
    });
  }

  endWait(): void {
    this.#onNone?.();
  }

  close(): void {
    const [oldest] = this.#tickets;
    if (oldest === undefined) return;
    this.#warn(oldest, `the consumer has closed before ${nameOf(oldest)} was acknowledged; it will be read again`);
    for (const ticket of this.#tickets) ticket.settle();
  }

  #acknowledge(ticket: Ticket): boolean {
    const { isAcknowledged } = ticket;
    ticket.isAcknowledged = true;
    if (isAcknowledged || ticket.settle()) return !isAcknowledged;
    // The application is still working through what it received before a rebalance, so it has forgotten nothing yet.
    this.#oldest = noOldest;
    this.#stalledSinceMs = undefined;
    return false;
  }

  #ticketOf(record: unknown): Ticket {
    const ticket = ReadRecord.ticketOf(Object(record)) as Ticket | undefined;
    const usage = 'acknowledgements need the record objects that this consumer has returned, and no copies of them';
    mustBe(ticket?.of.consumer === this, usage);
    return ticket as Ticket;
  }

  #describe(ticket: Ticket, waitedMs: number): string {
    const stop = `; reading has stopped at the maxUnacknowledgedRecords of ${this.#limits.recordsMax}`;
    const problem = `${nameOf(ticket)} has not been acknowledged for ${formatMs(waitedMs)}, so no commit passes it`;
    return `${problem}${this.room === 0 ? stop : ''}; call acknowledge for every record, also for those that you skip`;
  }

  #warn({ of: { place }, offset }: Ticket, message: string): void {
    const { topic, partition } = place;
    this.#loggedMs = this.#cluster.nowMs();
    this.#cluster.logger.warn({ topic, partition, offset: String(offset), unacknowledged: this.count }, message);
  }
}

function nameOf({ of: { place }, offset }: Ticket): string {
  return `the record at offset ${offset} of ${place.topic}-${place.partition}`;
}
