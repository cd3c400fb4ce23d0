import type { ApplicationMember } from '@naru/client';

/** The part of a membership that differs between classic groups and streams groups. */
export interface GroupProtocol {
  /** What the consumer joins with. */
  readonly joining: ApplicationMember['protocol'];
  /** After `requestStop`: the other instances have been told. */
  readonly isStopKnown: boolean;
  /** Called inside poll when the consumer has its new partitions: passes the assignment on to the thread. */
  deliver(): Promise<void>;
  caughtUp(taskId: string): void;
  requestStop(): void;
  close(): Promise<void>;
}
