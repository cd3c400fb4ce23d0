import type { Dashboard } from './model.ts';
import { clusterVariable } from './variables.ts';

const here = 'cluster=~"$cluster"';
const byNode = '{{instance}}';

export const coordinators: Dashboard = {
  name: 'coordinators',
  title: 'Coordinators',
  variables: [clusterVariable],
  rows: [
    [
      {
        kind: 'stat',
        title: 'Leaders',
        help: 'Without a leader, brokers keep serving, but no new partition leaders are elected.',
        unit: 'none',
        queries: { leaders: `sum(naru_coordinator_leads{${here}})` },
        badAt: 1,
        isLowBad: true,
      },
      {
        kind: 'stat',
        title: 'Sessions',
        help: 'Each running broker has one session.',
        unit: 'short',
        queries: { sessions: `max(naru_coordinator_sessions{${here}})` },
      },
      {
        kind: 'stat',
        title: 'Znodes',
        unit: 'short',
        queries: { znodes: `max(naru_coordinator_znodes{${here}})` },
      },
      {
        kind: 'stat',
        title: 'Term',
        help: 'Increases with each election. If it increases often, check the disks and network of the coordinators.',
        unit: 'none',
        queries: { term: `max(kafka_server_raftmetrics_current_epoch{${here}})` },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Time to commit a change, 95 %',
        help: 'The time until a majority has the change on disk, measured by the leader.',
        unit: 's',
        queries: { [byNode]: `naru_coordinator_commit_seconds{${here},quantile="0.95"}` },
      },
      {
        kind: 'graph',
        title: 'Time to sync the disk, 95 %',
        unit: 's',
        queries: {
          [byNode]: `naru_disk_sync_seconds{${here},quantile="0.95"} and on (cluster, instance) naru_coordinator_leads`,
        },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Changes per second',
        unit: 'short',
        queries: { changes: `max(deriv(naru_coordinator_applied_zxid{${here}}[$__rate_interval]))` },
      },
      {
        kind: 'graph',
        title: 'Changes behind the leader',
        help: 'A lagging follower must catch up before it can help a new leader to commit changes.',
        unit: 'short',
        queries: {
          [byNode]: `scalar(max(naru_coordinator_applied_zxid{${here}})) - naru_coordinator_applied_zxid{${here}}`,
        },
      },
    ],
  ],
};
