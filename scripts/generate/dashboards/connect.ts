import type { Dashboard, Panel } from './model.ts';
import { clusterVariables, inCluster } from './variables.ts';

const selected = `${inCluster},connector=~"$connector"`;
const rateOf = (counter: string): string =>
  `sum by (connector) (rate(naru_connect_task_${counter}_total{${selected}}[$__rate_interval]))`;
const stat = (title: string, query: string): Panel => ({
  kind: 'stat',
  title,
  unit: 'short',
  queries: { [title]: query },
});
const graph = (title: string, queries: Panel['queries']): Panel => ({ kind: 'graph', title, unit: 'short', queries });

export const connect: Dashboard = {
  name: 'connect',
  title: 'Connect and schema registry',
  variables: [
    ...clusterVariables,
    {
      name: 'connector',
      label: 'Connector',
      values: `label_values(naru_connect_task_failing{${inCluster}}, connector)`,
    },
  ],
  rows: [
    [
      stat('Workers', `count(naru_connect_leader{${inCluster}})`),
      stat('Connectors', `sum(naru_connect_connectors{${inCluster}})`),
      { ...stat('Failed connectors', `sum(naru_connect_failed_connectors{${inCluster}})`), badAt: 1 },
      { ...stat('Failing tasks', `sum(naru_connect_task_failing{${selected}})`), badAt: 1 },
      { ...stat('Tasks without progress', `sum(naru_connect_task_standstill{${selected}})`), badAt: 1 },
      { ...stat('Gaps', `sum(max by (connector) (naru_connect_gaps{${selected}}))`), badAt: 1 },
      stat('Schemas', `max(naru_schema_registry_schemas{${inCluster}})`),
    ],
    [
      graph('Records written per second', { '{{connector}}': rateOf('records_written') }),
      {
        ...graph('Lag of sinks', {
          '{{consumergroup}}': `sum by (consumergroup) (kafka_consumergroup_lag_sum{${inCluster},consumergroup=~"connect-$connector"})`,
        }),
        help: 'Records that a sink has not committed yet. The lag grows while its target system is down.',
      },
    ],
    [
      graph('Bad records per second', {
        '{{connector}} skipped': rateOf('records_skipped'),
        '{{connector}} dead letters': rateOf('dead_letters'),
      }),
      graph('Retries and restarts per second', {
        '{{connector}} retries': rateOf('retries'),
        '{{connector}} restarts': rateOf('restarts'),
      }),
    ],
    [
      graph('Tasks by state', { '{{state}}': `sum by (state) (naru_connect_tasks{${inCluster}})` }),
      {
        ...graph('Memory of workers', {
          '{{instance}}': `process_resident_memory_bytes{${inCluster}} and naru_connect_leader{${inCluster}}`,
        }),
        unit: 'bytes',
      },
      graph('Requests to the registry per second', {
        '{{result}}': `sum by (result) (rate(naru_schema_registry_requests_total{${inCluster}}[$__rate_interval]))`,
      }),
    ],
  ],
};
