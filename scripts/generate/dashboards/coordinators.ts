import type { Dashboard } from './model.ts';
import { clusterVariables, inCluster } from './variables.ts';

const byNode = '{{instance}}';

export const coordinators: Dashboard = {
  name: 'coordinators',
  title: 'Coordinators',
  variables: clusterVariables,
  rows: [
    [
      {
        kind: 'stat',
        title: 'Leaders',
        help: 'Without a leader, brokers keep serving, but no new partition leaders are elected.',
        unit: 'none',
        queries: { leaders: `sum(naru_coordinator_leads{${inCluster}})` },
        badAt: 1,
        isLowBad: true,
      },
      {
        kind: 'stat',
        title: 'Sessions',
        help: 'Each running broker has one session.',
        unit: 'short',
        queries: { sessions: `max(naru_coordinator_sessions{${inCluster}})` },
      },
      {
        kind: 'stat',
        title: 'Znodes',
        unit: 'short',
        queries: { znodes: `max(naru_coordinator_znodes{${inCluster}})` },
      },
      {
        kind: 'stat',
        title: 'Term',
        help: 'Increases with each election. If it increases often, check the disks and network of the coordinators.',
        unit: 'none',
        queries: { term: `max(kafka_server_raftmetrics_current_epoch{${inCluster}})` },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Time to commit a change, 95 %',
        help: 'The time until a majority has the change on disk, measured by the leader.',
        unit: 's',
        queries: { [byNode]: `naru_coordinator_commit_seconds{${inCluster},quantile="0.95"}` },
      },
      {
        kind: 'graph',
        title: 'Time to sync the disk, 95 %',
        unit: 's',
        queries: {
          [byNode]: `naru_disk_sync_seconds{${inCluster},quantile="0.95"} and on (instance) naru_coordinator_leads{${inCluster}}`,
        },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Changes per second',
        unit: 'short',
        queries: { changes: `max(deriv(naru_coordinator_applied_zxid{${inCluster}}[$__rate_interval]))` },
      },
      {
        kind: 'graph',
        title: 'Changes behind the leader',
        help: 'A lagging follower must catch up before it can help a new leader to commit changes.',
        unit: 'short',
        queries: {
          [byNode]: `max(naru_coordinator_applied_zxid{${inCluster}}) - on () group_right () naru_coordinator_applied_zxid{${inCluster}}`,
        },
      },
    ],
  ],
};
