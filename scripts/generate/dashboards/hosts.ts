import type { Dashboard } from './model.ts';

const here = 'cluster=~"$cluster"';
const byHost = '{{instance}}';

/** These metrics come from node_exporter, which measures the host rather than Naru. */
export const hosts: Dashboard = {
  name: 'hosts',
  title: 'Hosts',
  variables: [{ name: 'cluster', label: 'Cluster', values: 'label_values(node_uname_info, cluster)' }],
  rows: [
    [
      {
        kind: 'graph',
        title: 'Processors in use',
        unit: 'percentunit',
        queries: {
          [byHost]: `1 - avg by (instance) (rate(node_cpu_seconds_total{${here},mode="idle"}[$__rate_interval]))`,
        },
        warnAt: 0.9,
      },
      {
        kind: 'graph',
        title: 'Available memory',
        help: 'The page cache counts as available. Consumers that are up to date read from it.',
        unit: 'percentunit',
        queries: { [byHost]: `node_memory_MemAvailable_bytes{${here}} / node_memory_MemTotal_bytes{${here}}` },
        badAt: 0.1,
        isLowBad: true,
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Disks in use',
        help: 'The fraction of time in which a disk was busy.',
        unit: 'percentunit',
        queries: {
          '{{instance}} {{device}}': `rate(node_disk_io_time_seconds_total{${here}}[$__rate_interval])`,
        },
        warnAt: 0.9,
      },
      {
        kind: 'graph',
        title: 'Network',
        unit: 'Bps',
        queries: {
          '{{instance}} in': `sum by (instance) (rate(node_network_receive_bytes_total{${here},device!="lo"}[$__rate_interval]))`,
          '{{instance}} out': `sum by (instance) (rate(node_network_transmit_bytes_total{${here},device!="lo"}[$__rate_interval]))`,
        },
      },
    ],
  ],
};
