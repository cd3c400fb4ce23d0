import { broker } from './broker.ts';
import { cluster } from './cluster.ts';
import { connect } from './connect.ts';
import { coordinators } from './coordinators.ts';
import { grafanaJson } from './grafana.ts';
import { groups } from './groups.ts';
import { hosts } from './hosts.ts';
import { topics } from './topics.ts';

/** Returns the content of each Grafana dashboard by its path, relative to the root. */
export function dashboardFiles(): Map<string, string> {
  const all = [cluster, broker, topics, groups, coordinators, hosts, connect];
  return new Map(all.map((dashboard) => [`deploy/monitoring/grafana/${dashboard.name}.json`, grafanaJson(dashboard)]));
}
