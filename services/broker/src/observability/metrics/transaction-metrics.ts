import type { Metrics } from '@naru/observability';
import type { Clock } from '@naru/runtime';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { MarkerSender } from '../../transactions/coordinator/marker-sender.ts';
import type { TransactionCoordinator } from '../../transactions/coordinator/transaction-coordinator.ts';

export interface MeasuredTransactions {
  readonly replicas: ReplicaManager;
  readonly coordinator: TransactionCoordinator;
  readonly sender: MarkerSender;
  readonly clock: Clock;
  /** `transaction.max.timeout.ms`. */
  readonly timeoutMsMax: number;
}

/** A margin, as in Kafka, because coordinators check for timeouts periodically and writing the markers takes time. */
const marginMs = 300_000;

export function registerTransactionMetrics(
  metrics: Metrics,
  { replicas, coordinator, sender, clock, timeoutMsMax }: MeasuredTransactions,
): void {
  metrics.gauge(
    'kafka.server:type=ReplicaManager,name=PartitionsWithLateTransactionsCount',
    'Leader partitions with an overdue transaction, which blocks read_committed consumers',
    () => {
      const sinceMs = clock.wallMs() - timeoutMsMax - marginMs;
      let total = 0;
      for (const { partition } of replicas.hosted) {
        if (partition?.isLeader && partition.log.producers.hasOpenTransactionBefore(sinceMs)) total++;
      }
      return total;
    },
  );
  metrics.gauge(
    'kafka.coordinator.transaction:type=TransactionMarkerChannelManager,name=UnknownDestinationQueueSize',
    'Markers of ended transactions that wait for a leader of their partition',
    () => sender.leaderlessCount,
  );
  metrics.gauge('naru_transactional_ids', 'Transactional ids that this broker coordinates', () => {
    return coordinator.shards.reduce((sum, { transactions }) => sum + transactions.size, 0);
  });
  metrics.gauge('naru_open_transactions', 'Transactions that this broker coordinates and that have not ended', () => {
    return coordinator.shards.reduce((sum, { transactions }) => sum + transactions.open.size, 0);
  });
}
