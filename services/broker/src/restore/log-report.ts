import type { PartitionLog } from '../log/partition-log.ts';
import type { LogEnd } from '../metadata/log-ends.ts';
import { type Catalog, splitCatalog, withCatalog } from './catalog.ts';

/** What a broker has on disk while it neither leads nor follows. */
export interface LogReport {
  readonly logs: readonly ReportedLog[];
  /** The largest producer id in the logs, or 0. */
  readonly producerIdMax: number;
  readonly catalog: Catalog;
}

export interface ReportedLog extends LogEnd {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly isCompacted: boolean;
}

export function reportOf(logs: Iterable<PartitionLog>, catalog: Catalog): LogReport {
  let producerIdMax = 0;
  const reported = [...logs].map((log): ReportedLog => {
    const { topic, topicId, partition, damage, leaderEpochs } = log;
    for (const { producerId } of log.producers.entries()) producerIdMax = Math.max(producerIdMax, producerId);
    // An epoch without batches counts, because its leader may have committed records of earlier epochs.
    const end =
      damage === undefined
        ? { leaderEpoch: leaderEpochs.latest, endOffset: log.logEndOffset }
        : { leaderEpoch: leaderEpochs.epochOf(damage.offset - 1), endOffset: damage.offset };
    return { topic, topicId, partition, ...end, isCompacted: log.wasCompacted };
  });
  // Clients can write any producer id, and must not be able to exhaust the ids.
  return { logs: reported, producerIdMax: Math.min(producerIdMax, 2 ** 52), catalog };
}

export function encodeReport({ catalog, ...header }: LogReport): Uint8Array {
  return withCatalog(header, catalog);
}

/** Throws `ZnodeDecodeError`. */
export function decodeReport(path: string, bytes: Uint8Array): LogReport {
  const { header, catalog } = splitCatalog(path, bytes);
  const logs = header.objects('logs').map((log) => ({
    topic: log.text('topic'),
    topicId: log.text('topicId'),
    partition: log.integer('partition'),
    leaderEpoch: log.integer('leaderEpoch', -1),
    endOffset: log.integer('endOffset', 0, Number.MAX_SAFE_INTEGER),
    isCompacted: log.flag('isCompacted'),
  }));
  return { logs, producerIdMax: header.integer('producerIdMax', 0, Number.MAX_SAFE_INTEGER), catalog };
}
