import type { TopicPartition } from '@naru/client';
import type { MembershipOptions, TaskAssignment } from './member.ts';
import { areSamePartitions, tasksOf } from './task-layout.ts';

/** Translates the partitions that a consumer gains and loses into notifications about whole tasks. */
export class TaskHandover {
  readonly #options: MembershipOptions;
  #active = new Map<string, readonly TopicPartition[]>();
  #hasEnded = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /** Revokes the tasks that read any of these partitions. The thread commits even if there are none. */
  revoke(partitions: readonly TopicPartition[]): Promise<void> {
    return this.#revoke([...tasksOf(this.#options, partitions).keys()]);
  }

  lose(): Promise<void> {
    this.#active.clear();
    return this.#notify(() => this.#options.listener.onLost());
  }

  async assign(assignment: TaskAssignment): Promise<void> {
    const changed = [...this.#active].filter(([id, had]) => !areSamePartitions(had, assignment.active.get(id) ?? []));
    if (changed.length > 0) await this.#revoke(changed.map(([id]) => id));
    this.#active = new Map(assignment.active);
    await this.#notify(() => this.#options.listener.onAssigned(assignment));
  }

  /** Reports an error, which is the last notification that the thread receives. */
  fail(error: Error): void {
    if (this.#hasEnded) return;
    this.end();
    this.#options.listener.onError(error);
  }

  end(): void {
    this.#hasEnded = true;
  }

  #revoke(taskIds: readonly string[]): Promise<void> {
    const open = taskIds.filter((id) => this.#active.has(id));
    for (const id of open) this.#active.delete(id);
    return this.#notify(() => this.#options.listener.onRevoked(open));
  }

  async #notify(call: () => void | Promise<void>): Promise<void> {
    try {
      if (!this.#hasEnded) await call();
    } catch (error) {
      // The consumer would wrap a thrown error, and the application would not see the original.
      this.fail(error as Error);
    }
  }
}
