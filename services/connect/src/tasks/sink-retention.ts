import type { Consumer, TopicPartition } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import type { TaskScope } from './task.ts';

/** A position that was outside its log. The log now starts at `logStart`. */
interface Reset extends TopicOffset {
  readonly logStart: bigint;
}

/** Reports the records that a sink misses because its consumer has to reset a position. */
export class SinkRetention {
  readonly #consumer: Consumer;
  readonly #scope: TaskScope<SinkPlan>;
  readonly #resets = new Map<string, Reset>();
  /** The positions that need no commit. */
  #seen = new Map<string, bigint>();

  constructor(consumer: Consumer, scope: TaskScope<SinkPlan>) {
    this.#consumer = consumer;
    this.#scope = scope;
    consumer.onOutOfRange((reset) => {
      const key = partitionKey(reset);
      this.#resets.set(key, { ...reset, offset: this.#resets.get(key)?.offset ?? reset.offset });
    });
  }

  get hasResets(): boolean {
    return this.#resets.size > 0;
  }

  /** Must precede the delivery of the polled records. */
  async report(): Promise<void> {
    const { plan, context } = this.#scope;
    const policy = plan.clients.consumer['auto.offset.reset'] ?? 'earliest';
    const resets = [...this.#resets.values()];
    const committed = await this.#consumer.committed(resets);
    for (const [i, reset] of resets.entries()) {
      const { topic, partition, offset, logStart } = reset;
      if (this.#resets.get(partitionKey(reset)) === reset) this.#resets.delete(partitionKey(reset));
      // An offset in the target lags behind the group's if the last records were filtered out or were markers.
      const own = committed[i]?.offset ?? 0n;
      const first = own > offset && own <= logStart ? own : offset;
      if (first >= logStart && policy === 'earliest') continue;
      const range = policy === 'earliest' ? `${logStart - 1n}` : `the position of auto.offset.reset=${policy}`;
      context.warnings?.reportGap({
        id: 'deleted-records',
        message: 'records were deleted before this sink read them',
        place: `offsets ${first} to ${range} of ${topic}-${partition}`,
        steps: [{ kind: 'manual', text: 'Write the records again, and raise the retention of their topic.' }],
      });
    }
  }

  onCommitted(offsets: readonly TopicOffset[]): void {
    for (const one of offsets) this.#seen.set(partitionKey(one), one.offset);
  }

  /**
   * Returns the positions of idle partitions that are beyond their committed offsets. Only transaction markers and
   * aborted records are in between, whose deletion would otherwise look like a loss at the next start.
   */
  async pastMarkers(idle: readonly TopicPartition[]): Promise<TopicOffset[]> {
    const positions: TopicOffset[] = [];
    // The position of a partition without a lag may be unknown, and waiting for it would delay the others.
    for (const { topic, partition } of idle.filter((one) => this.#consumer.currentLag(one) === 0n))
      positions.push({ topic, partition, offset: await this.#consumer.position({ topic, partition }) });
    const moved = positions.filter((one) => this.#seen.get(partitionKey(one)) !== one.offset);
    const timeoutMs = this.#scope.environment.settings['offset.flush.timeout.ms'];
    const committed = moved.length > 0 ? await this.#consumer.committed(moved, { timeoutMs }) : [];
    this.#seen = new Map(positions.map((one) => [partitionKey(one), one.offset]));
    return this.hasResets ? [] : moved.filter(({ offset }, i) => offset > (committed[i]?.offset ?? offset));
  }
}
