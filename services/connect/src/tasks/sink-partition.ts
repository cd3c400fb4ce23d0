import { AssertionError } from '@naru/runtime';
import type { AssignedPartition } from '../api/connector.ts';

/**
 * The states of a partition in a sink that replaces rows.
 *
 * ```text
 * assigned ──► writing ◄──► repairing
 *     │           ▲             ▲
 *     └───────────┴► released ◄─┘
 * ```
 */
export type PartitionState =
  /** It is claimed when it has records or a repair. */
  | 'assigned'
  | 'writing'
  | 'repairing'
  /** The target no longer accepts its writes, so it is claimed again even without records. */
  | 'released';

const claimed = ['writing', 'repairing'] as const;
const unclaimed = ['assigned', 'released'] as const;

/** The states in which each event may occur. Only the owner in the target writes, or removes stale rows. */
const allowed = {
  claim: unclaimed,
  supersede: [...unclaimed, ...claimed],
  release: [...unclaimed, ...claimed],
  hold: claimed,
  advance: claimed,
  finish: ['repairing'],
} as const satisfies Record<string, readonly PartitionState[]>;

/** A record that the target has refused. */
export interface Hold {
  readonly offset: bigint;
  /** The end of the pause. Undefined while the record is tried again. */
  readonly untilMs: number | undefined;
  /** The error, if a retry has failed too. */
  readonly trace: string | undefined;
}

export class SinkPartition implements AssignedPartition {
  readonly topic: string;
  readonly topicId: string | undefined;
  readonly partition: number;
  /** The earliest time of the next attempt to finish a repair. */
  finishAtMs = 0;
  #state: PartitionState = 'assigned';
  #repairId: number | undefined;
  #hold: Hold | undefined;

  constructor({ topic, topicId, partition }: AssignedPartition) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
  }

  get state(): PartitionState {
    return this.#state;
  }

  get isClaimed(): boolean {
    return this.#state === 'writing' || this.#state === 'repairing';
  }

  /** The repair that was known at the last claim, or 0. Undefined before the first claim. */
  get repairId(): number | undefined {
    return this.#repairId;
  }

  get hold(): Hold | undefined {
    return this.#hold;
  }

  /** A refused record keeps its pause, unless the reader has moved or another repair has begun. */
  onClaimed(repairId: number, isRepairing: boolean, hasMoved: boolean): void {
    this.#change(repairId > (this.#repairId ?? 0) ? 'supersede' : 'claim', isRepairing ? 'repairing' : 'writing');
    if (hasMoved || repairId !== this.#repairId) this.#hold = undefined;
    this.#repairId = repairId;
  }

  release(): void {
    this.#change('release', 'released');
  }

  onRefused(hold: Hold): void {
    this.#change('hold');
    this.#hold = hold;
  }

  endPause(nowMs: number): void {
    if (this.#hold?.untilMs !== undefined && this.#hold.untilMs <= nowMs)
      this.#hold = { ...this.#hold, untilMs: undefined };
  }

  /** The target has all records before the offset. */
  onWritten(offset: bigint): void {
    this.#change('advance');
    if (this.#hold !== undefined && offset > this.#hold.offset) this.#hold = undefined;
  }

  onRepaired(): void {
    this.#change('finish', 'writing');
  }

  #change(event: keyof typeof allowed, to = this.#state): void {
    if (!allowed[event].some((state) => state === this.#state))
      throw new AssertionError(
        `the event ${event} cannot occur while ${this.topic}-${this.partition} is ${this.#state}`,
      );
    this.#state = to;
  }
}
