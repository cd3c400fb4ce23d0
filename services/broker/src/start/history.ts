import { activityMethods } from '@naru/rpc';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import { ActivitySampler } from '../observability/history/activity-sampler.ts';
import { ClusterHistory } from '../observability/history/cluster-history.ts';
import { interBrokerEntry } from '../requests/authorization/inter-broker-acl.ts';
import type { UnaryEntry } from '../requests/unary-entry.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Replication } from './replication.ts';

const requestCost = 65_536;

export interface Activity {
  readonly sampler: ActivitySampler;
  /** Empty unless this broker serves the console. */
  readonly history: ClusterHistory;
}

/** Every broker provides samples, because the console of another broker may need them. */
export function prepareActivity(
  { runtime: { clock }, config, requests, health: { conditions } }: BrokerContext,
  { publisher }: Cluster,
  { replicas }: Replication,
  groups: GroupCoordinator,
): Activity {
  const intervalMs = config['console.history.interval.ms'];
  const sampler = new ActivitySampler({ clock, intervalMs, publisher, replicas, groups, requests, conditions });
  return { sampler, history: new ClusterHistory(intervalMs) };
}

export function activityTable({ sampler, history }: Activity, authorizer: Authorizer): readonly UnaryEntry[] {
  return [
    interBrokerEntry(authorizer, activityMethods.sampleActivity, requestCost, (request) => sampler.sample(request)),
    interBrokerEntry(authorizer, activityMethods.readHistory, requestCost, () => history.export()),
  ];
}
