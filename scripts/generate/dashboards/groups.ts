import type { Dashboard } from './model.ts';
import { clusterVariables, groupVariable, inCluster, topicVariable } from './variables.ts';

const here = `${inCluster},consumergroup=~"$group",topic=~"$topic"`;
const legend = '{{consumergroup}} {{topic}}';

const lag = `sum by (consumergroup, topic) (kafka_consumergroup_lag_sum{${here}})`;
const written = `sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{${inCluster},topic!=""}[$__rate_interval]))`;

export const groups: Dashboard = {
  name: 'groups',
  title: 'Consumer groups',
  variables: [...clusterVariables, groupVariable, topicVariable],
  rows: [
    [
      {
        kind: 'graph',
        title: 'Lag',
        help: 'Records that a group has not committed yet. The lag should not grow steadily.',
        unit: 'short',
        queries: { [legend]: lag },
      },
      {
        kind: 'graph',
        title: 'Time lag',
        help: 'Lag divided by the records written per second: about the age of the next record to be committed.',
        unit: 's',
        queries: { [legend]: `${lag} / on (topic) group_left () (${written} > 0)` },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Records committed per second',
        help: 'If this is 0 while there is lag, the group is stuck.',
        unit: 'short',
        queries: {
          [legend]: `clamp_min(sum by (consumergroup, topic) (deriv(kafka_consumergroup_current_offset_sum{${here}}[$__rate_interval])), 0)`,
        },
      },
      {
        kind: 'graph',
        title: 'Members',
        unit: 'short',
        queries: {
          '{{consumergroup}}': `sum by (consumergroup) (kafka_consumergroup_members{${inCluster},consumergroup=~"$group"})`,
        },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Lost records',
        help: 'Records that were deleted before the group had processed them. They are not part of the lag.',
        unit: 'short',
        queries: {
          [legend]: `max by (consumergroup, topic) (naru_group_lost_records{${here}})`,
        },
      },
      {
        kind: 'graph',
        title: 'Discarded jobs',
        help: 'Jobs of share groups that have died without a dead letter, and have not been retried.',
        unit: 'short',
        queries: {
          [legend]: `max by (consumergroup, topic) (naru_group_discarded_jobs{${here}})`,
        },
      },
    ],
  ],
};
