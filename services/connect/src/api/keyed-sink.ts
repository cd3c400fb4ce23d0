// What the worker and the built-in sinks that replace rows exchange beyond the public interface.
import type { ConsumerRecord, TopicPartition } from '@naru/client';
import type { AssignedPartition, SinkContext, SinkTask } from './connector.ts';
import { ConnectError } from './errors.ts';
import type { SinkRecord, TopicOffset } from './record.ts';
import type { Repair } from './repairs.ts';
import type { RepairStep } from './warnings.ts';

export const fencingSetting = {
  'fencing.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether the target stores the owner and the offset of each partition, and rejects late and repeated writes.',
  },
} as const;

/** Asks a target to accept the records of a partition only from this task. `offset` is the consumer's position. */
export interface Claim extends AssignedPartition, TopicOffset {
  /** Changes when the group's offset is reset or altered. An offset that was stored with another lineage is void. */
  readonly lineage: string;
  /** Whether the lineage begins with this claim, so that the target cannot have an offset with it. */
  readonly isNew?: boolean;
  /** The latest repair, if its records still exist. */
  readonly repair: Repair | undefined;
}

export interface Grant {
  /** The next offset that the target needs. */
  readonly offset: bigint;
  /** If the target takes part in repairs, the last one that it has begun, or 0. */
  readonly repairId?: number | undefined;
  readonly isRepairing?: boolean;
}

/** The task of a plugin may have members of the same names for its own purposes. */
export const keyed: unique symbol = Symbol('keyed');

export interface KeyedTask extends SinkTask {
  /** Whether the worker uses the members below. */
  readonly [keyed]?: boolean;
  /** Returns a grant for each claim, or undefined if the target cannot store them. */
  readonly claim?: ((claims: readonly Claim[]) => Promise<readonly Grant[] | undefined>) | undefined;
  /**
   * Replaces `put`, and atomically stores the next offsets. With `mayPostpone`, it may leave out records, which it then
   * returns and receives again. The stored offset does not pass them.
   */
  write?(records: readonly SinkRecord[], ends: readonly TopicOffset[], mayPostpone: boolean): Promise<SinkRecord[]>;
  /** Removes the stale rows if all partitions have reached the end of a repair. Returns whether the repair is over. */
  finishRepair?(own: TopicPartition, repair: Repair): Promise<boolean>;
  /** Whether even idle partitions must be claimed, so that the repairs of other connectors learn of this one. */
  needsClaims?(): Promise<boolean>;
  /** What would enable a sink to take part in repairs, if it cannot now. */
  readonly stepsForRepairs?: readonly RepairStep[] | undefined;
  /** Marks a sink that also deletes, and so keeps a copy. Says what to delete if the sink cannot apply a repair. */
  readonly copyOf?: ((topic: string) => string) | undefined;
  /** For a sink that keeps no copy. Throws if it has not been told what to do about a repair. */
  readonly checkRepair?: ((repair: Repair) => void) | undefined;
}

/** Something that makes the copy of a topic differ from its source. */
export interface Difference {
  /** Identifies it among those of its topic. */
  readonly id: string;
  readonly message: string;
  /** What must precede a repair. */
  readonly steps?: readonly RepairStep[];
}

export interface KeyedHost {
  readonly group: string;
  /** Whether `errors.report` skips its record. */
  readonly skipsRecords: boolean;
  /** Changes with the transforms, which can rename topics. */
  readonly routing: string;
  /** Returns the subscribed topics with the names that the transforms give them, as far as that is predictable. */
  routes(): ReadonlyMap<string, string | undefined>;
  hasRepair(topic: string): boolean;
  /** Stops the task if the worker may not read the repairs, which a topic of change events can have. */
  checkAccess(topic: string): Promise<void>;
  /** Calls `checkRepair` with the repairs that have been announced so far. */
  checkRepairs(): Promise<void>;
  /** Notes that a record was skipped before its key was known. A running repair then lacks it. */
  noteUnread?(origin: TopicOffset): Promise<void>;
  /** Whether the running repair has missed records, so that a row which it has not written may still be valid. */
  lacksRecords?(topic: string): Promise<boolean>;
  /** Commits the offsets before the current batch. Throws a `RetriableError` if the task may have been replaced. */
  confirm(partitions: readonly TopicPartition[]): Promise<void>;
  /** Shows a warning in the status until a claim is granted, or a task starts without this warning. */
  warnOfNoFence(cause: string, steps: readonly RepairStep[]): Promise<void>;
  /** Shows a warning in the status until the next repair of the topic begins. */
  warn(topic: string, difference: Difference): Promise<void>;
  /** Warns in the same way, and throws an `UnacceptedError` unless an operator has dismissed the warning. */
  ask(topic: string, difference: Difference): Promise<void>;
}

export interface KeyedContext<Config> extends SinkContext<Config> {
  /** Missing if the task runs without a worker. */
  readonly host?: KeyedHost;
  /** Converts and transforms other records than those of `put`, and leaves out the invalid ones. */
  decode?(raws: readonly ConsumerRecord[]): Promise<SinkRecord[]>;
}

/** The target has rejected a write, because it has another owner or offset for one of these partitions. */
export class FencedError extends ConnectError {
  readonly partitions: readonly TopicPartition[];

  constructor(partitions: readonly TopicPartition[]) {
    super('another task has taken over a partition');
    this.partitions = partitions;
  }
}

/** A permanent error that concerns the copy of one topic, and that ends with its steps and a repair. */
export class CopyError extends ConnectError {
  readonly steps: readonly RepairStep[];
  /** The record that cannot be written. */
  readonly origin: TopicOffset | undefined;

  constructor(message: string, steps: readonly RepairStep[], origin?: TopicOffset) {
    super(message);
    this.steps = steps;
    this.origin = origin;
  }
}

/** A difference that the status shows, and that stops its copy until it is repaired or dismissed. */
export class UnacceptedError extends CopyError {}

/** Lowers each offset to that of the first record of its partition. */
export function notBeyond<T extends TopicOffset>(offsets: readonly T[], records: readonly SinkRecord[]): T[] {
  return offsets.map((next) => {
    let { offset } = next;
    for (const { origin } of records)
      if (origin.topic === next.topic && origin.partition === next.partition && origin.offset < offset)
        offset = origin.offset;
    return { ...next, offset };
  });
}
