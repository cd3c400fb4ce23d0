import type { Metrics } from '@naru/observability';
import type { shares as messages } from '@naru/rpc';
import type { Partition } from '../../replication/partition.ts';
import type { ShareLeader } from '../../shares/share-leader.ts';
import { partitionSeriesMax } from './partition-metrics.ts';

const ackTypes = { Accept: 'accepted', Release: 'released', Reject: 'rejected', Renew: 'renewed' } as const;
const totals = [
  ['acquired_records', 'acquired', 'Deliveries of records to members of share groups'],
  ['expired_locks', 'expired', 'Records whose lock expired before they were acknowledged'],
  ['dead_letters', 'deadLetters', 'Records that were finished after their dead letter was written'],
  ['discarded_records', 'discarded', 'Rejected or exhausted records that were finished without a dead letter'],
  ['lost_records', 'lostToRetention', 'Records that were deleted from the log before a share group had finished them'],
] as const;
const states = [
  ['locked_records', 'locked', 'Records that members of a share group hold'],
  ['delayed_records', 'delayed', 'Records that wait for the time of their next delivery'],
  ['pending_dead_letters', 'awaitingDeadLetter', 'Records whose dead letter has not been written yet'],
  ['key_waiting_records', 'queued', 'Records that the leader has read, and that wait for earlier records of their key'],
  [
    'look_ahead_exhausted',
    'isHeldUp',
    '1 while members are idle because the leader cannot look past the waiting records',
  ],
] as const;

interface Row extends messages.ShareProgress {
  readonly group: string;
  readonly partition: Partition;
  readonly queued: number | undefined;
  readonly isHeldUp: number | undefined;
}

/** The metrics of the share partitions that this broker leads. The coordinator reports their lag. */
export function registerShareMetrics(metrics: Metrics, shares: ShareLeader): void {
  const sessions = 'kafka.server:type=ShareSessionCache,name=ShareSessionsCount';
  metrics.gauge(sessions, 'Open share sessions', () => shares.sessionsCount);
  for (const [name, counter, help] of totals)
    metrics.total(`naru_share_${name}_total`, help, () => shares.counters[counter]);
  for (const [acktype, counter] of Object.entries(ackTypes)) {
    const name = 'kafka.server:type=ShareGroupMetrics,name=RecordAcknowledgementsPerSec';
    metrics.total(name, 'Records that share groups have acknowledged', () => shares.counters[counter], { acktype });
  }
  metrics.table<Row>({
    labelNames: ['consumergroup', 'topic', 'partition'],
    *rows() {
      for (const one of shares.partitions) {
        const progress = one.progress();
        const order = one.state?.order;
        const ofKeys = { queued: order?.queuedCount, isHeldUp: order && Number(one.limit === 'look-ahead') };
        if (progress) yield { ...progress, ...ofKeys, group: one.groupId, partition: one.partition };
      }
    },
    labelsOf: ({ group, partition }) => [group, partition.topic, String(partition.index)],
    rowsMax: partitionSeriesMax,
    columns: states.map(([name, state, help]) => {
      return { name: `naru_share_${name}`, kind: 'gauge', help, read: (row) => row[state] };
    }),
  });
}
