import type { Distribution, Metrics } from '@naru/observability';
import type { Quorum } from './quorum/quorum.ts';
import type { TreeMachine } from './tree/tree-machine.ts';

/**
 * Registers the metrics of a coordinator: its quorum state, under the names of Kafka's Raft metrics, and its sessions.
 */
export function registerMetrics(metrics: Metrics, quorum: Quorum, machine: TreeMachine): void {
  metrics.gauge('naru_coordinator_leads', '1 while this coordinator is the leader', () =>
    quorum.status().serving ? 1 : 0,
  );
  metrics.gauge(
    'naru_coordinator_applied_zxid',
    'The last zxid that this coordinator has applied',
    () => quorum.status().appliedIndex,
  );
  metrics.gauge('naru_coordinator_sessions', 'Open client sessions', () => machine.tree.sessions.size);
  metrics.gauge('naru_coordinator_znodes', 'Znodes in the tree', () => machine.tree.znodes.size);
  metrics.distribution(
    'naru_coordinator_commit_seconds',
    'Time from a proposal of this leader until a majority had it on disk',
    1_000,
    quorum.commitMs,
  );
  registerRaftMetrics(metrics, quorum);
}

export function registerDiskMetrics(metrics: Metrics, syncMs: Distribution): void {
  metrics.distribution('naru_disk_sync_seconds', 'Duration of a synced write', 1_000, syncMs);
}

function registerRaftMetrics(metrics: Metrics, quorum: Quorum): void {
  const bean = 'kafka.server:type=raft-metrics:';
  metrics.table({
    labelNames: ['current_state'],
    rows: () => [quorum.status().role],
    labelsOf: (role) => [role],
    columns: [{ name: `${bean}current-state`, kind: 'untyped', help: 'Role in the quorum, as a label', read: () => 1 }],
  });
  const gauges: readonly (readonly [attribute: string, help: string, read: () => number])[] = [
    ['current-leader', 'Id of the leader, 0 if unknown', () => quorum.status().leader],
    ['current-epoch', 'Raft term', () => quorum.status().term],
    [
      'current-vote',
      'Id of the node that this coordinator voted for in this term, 0 if none',
      () => quorum.logState().vote,
    ],
    ['high-watermark', 'Last index that this coordinator knows to be committed', () => quorum.status().commitIndex],
    ['log-end-offset', 'Last index in the log of this coordinator', () => quorum.logState().lastIndex],
    ['commit-latency-avg', 'Mean time until a proposal was committed, in milliseconds', () => quorum.commitMs.mean],
    [
      'number-unknown-voter-connections',
      'Members that this coordinator cannot connect to',
      () => quorum.unreachablePeers().length,
    ],
  ];
  for (const [attribute, help, read] of gauges) metrics.gauge(bean + attribute, help, read);
}
