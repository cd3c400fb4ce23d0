import type { SeededRandom } from '@naru/runtime/simulated';

/** Seeds above this number have a share group. `--from code` stays below it. */
export const queueSeedsBase = 2_000_000_000;
export const queueGroup = 'queue';
export const lettersTopic = 'dlq.queue';

/** One share group that consumes every topic of the run. */
export interface QueueParameters {
  readonly workers: readonly { readonly protocol: 'naru' | 'kafka'; readonly concurrency: number }[];
  readonly brokerWritesLetters: boolean;
  readonly workerWritesLetters: boolean;
  /** The dead-letter topic is missing for this time. */
  readonly lettersLateMs: number;
  readonly isReadCommitted: boolean;
  readonly deliveryLimit: number;
  readonly lockMs: number;
  readonly locksMax: number;
  readonly backoffMs: number;
  /** The fraction of the records that crash every worker that receives them. */
  readonly poisonShare: number;
  /** Whether some jobs freeze their process until its locks have expired. */
  readonly hasStalls: boolean;
  /** With a limit, most records have one of a few keys. */
  readonly keyConcurrency?: number;
}

export function drawQueue(random: SeededRandom): QueueParameters {
  const kafkaShare = random.chance(0.4) ? 0 : 0.5;
  return {
    workers: Array.from({ length: 2 + random.nextInt(2) }, () => ({
      protocol: random.chance(kafkaShare) ? 'kafka' : 'naru',
      concurrency: random.chance(0.15) ? 1 : 4 + random.nextInt(30),
    })),
    brokerWritesLetters: random.chance(0.6),
    workerWritesLetters: random.chance(0.5),
    lettersLateMs: random.chance(0.3) ? random.nextInt(5_000) : 0,
    isReadCommitted: random.chance(0.8),
    deliveryLimit: 2 + random.nextInt(4),
    lockMs: 600 + random.nextInt(1_500),
    locksMax: random.chance(0.3) ? 8 + random.nextInt(20) : 2_000,
    backoffMs: 10 + random.nextInt(300),
    poisonShare: random.chance(0.6) ? 0.006 : 0,
    hasStalls: random.chance(0.7),
  };
}

export function queueSettings({ deliveryLimit, lockMs, locksMax }: QueueParameters): Record<string, number | boolean> {
  return {
    'auto.create.topics.enable': false,
    'transaction.state.log.num.partitions': 1,
    'log.cleaner.backoff.ms': 1_000,
    'offsets.topic.num.partitions': 1,
    'group.share.delivery.count.limit': deliveryLimit,
    'group.share.record.lock.duration.ms': lockMs,
    'group.share.partition.max.record.locks': locksMax,
    'group.share.session.timeout.ms': 2_000,
    'group.share.heartbeat.interval.ms': 500,
  };
}
