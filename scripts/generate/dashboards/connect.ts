import type { Dashboard, Panel } from './model.ts';
import { clusterVariable } from './variables.ts';

const here = 'cluster=~"$cluster"';
const selected = `${here},connector=~"$connector"`;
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
    clusterVariable,
    { name: 'connector', label: 'Connector', values: `label_values(naru_connect_task_failing{${here}}, connector)` },
  ],
  rows: [
    [
      stat('Workers', `count(naru_connect_leader{${here}})`),
      stat('Connectors', `sum(naru_connect_connectors{${here}})`),
      { ...stat('Failed connectors', `sum(naru_connect_failed_connectors{${here}})`), badAt: 1 },
      { ...stat('Failing tasks', `sum(naru_connect_task_failing{${selected}})`), badAt: 1 },
      { ...stat('Tasks without progress', `sum(naru_connect_task_standstill{${selected}})`), badAt: 1 },
      { ...stat('Gaps', `sum(max by (connector) (naru_connect_gaps{${selected}}))`), badAt: 1 },
      stat('Schemas', `max(naru_schema_registry_schemas{${here}})`),
    ],
    [
      graph('Records written per second', { '{{connector}}': rateOf('records_written') }),
      {
        ...graph('Lag of sinks', {
          '{{consumergroup}}': `sum by (consumergroup) (kafka_consumergroup_lag_sum{${here},consumergroup=~"connect-$connector"})`,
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
      graph('Tasks by state', { '{{state}}': `sum by (state) (naru_connect_tasks{${here}})` }),
      {
        ...graph('Memory of workers', {
          '{{instance}}': `process_resident_memory_bytes and naru_connect_leader{${here}}`,
        }),
        unit: 'bytes',
      },
      graph('Requests to the registry per second', {
        '{{result}}': `sum by (result) (rate(naru_schema_registry_requests_total{${here}}[$__rate_interval]))`,
      }),
    ],
  ],
};
