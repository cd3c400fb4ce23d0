import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig } from '../config.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { LoopProgress } from './loop-progress.ts';
import type { PollLoop } from './poll-loop.ts';
import type { DeadLetterWriter } from './record-runner.ts';

/** The parts of a consumer that its runs need. */
export interface HandlerRunsParts<K, V> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly partitions: AssignedPartitions<K, V>;
  readonly polling: PollLoop<K, V>;
  readonly gate: DeliveryGate<K, V>;
  readonly group: () => ConsumerGroup | undefined;
  readonly progress: LoopProgress;
  readonly isClosed: () => boolean;
  /** Returns a function that writes records that could not be processed to a topic. */
  readonly deadLetterTo: ((topic: string) => DeadLetterWriter<K, V>) | undefined;
}
