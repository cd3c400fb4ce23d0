import type { ApplicationMember, TopicPartition } from '@naru/client';
import type { AssignmentDifference } from './member.ts';

/** The part of a membership that differs between classic groups and streams groups. */
export interface GroupProtocol {
  /** The protocol with which the consumer joins the group. */
  readonly joining: ApplicationMember['protocol'];
  /** True once the other instances have been notified of `requestStop`. */
  readonly isStopKnown: boolean;
  /** Delivers the assignment to the thread. Called inside poll, once the consumer has its new partitions. */
  deliver(): Promise<void>;
  isMixed(): Promise<boolean>;
  compareAssignment(existing: readonly TopicPartition[]): Promise<AssignmentDifference | undefined>;
  caughtUp(taskId: string): void;
  requestStop(): void;
  close(): Promise<void>;
}
