import type { Consumer } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import type { TaskScope } from './task.ts';

/** A position that was outside its log. The log now starts at `logStart`, which Apache Kafka gives as -1. */
interface Reset extends TopicOffset {
  readonly logStart: bigint;
}

/** Reports the records that a sink misses because its consumer has to reset a position. */
export class SinkRetention {
  readonly #consumer: Consumer;
  readonly #scope: TaskScope<SinkPlan>;
  readonly #resets = new Map<string, Reset>();

  constructor(consumer: Consumer, scope: TaskScope<SinkPlan>) {
    this.#consumer = consumer;
    this.#scope = scope;
    consumer.onOutOfRange((reset) => {
      const key = partitionKey(reset);
      this.#resets.set(key, { ...reset, offset: this.#resets.get(key)?.offset ?? reset.offset });
    });
  }

  /** Stores the gaps. It must follow the reading of a position, and precede its commit or a delivery from there. */
  async report(): Promise<void> {
    if (this.#resets.size === 0) return;
    const { plan, context } = this.#scope;
    const policy = plan.clients.consumer['auto.offset.reset'] ?? 'earliest';
    const resets = [...this.#resets.values()];
    const committed = await this.#consumer.committed(resets);
    for (const [i, reset] of resets.entries()) {
      const { topic, partition, offset } = reset;
      const logStart =
        reset.logStart >= 0n ? reset.logStart : (await this.#consumer.beginningOffsets([reset]))[0]!.offset;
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
    // A sink that stores offsets in its target may pass the gap with its next write.
    await this.#scope.storeGaps();
  }
}
