import { type access, activityMethods, consoleMethods, peerMethods, RpcError } from '@naru/rpc';
import { type Clock, longWorkOf } from '@naru/runtime';
import { countDeleted } from '../groups/losses/loss-monitor.ts';
import { CoordinatorSurvey } from '../observability/conditions/coordinator-survey.ts';
import { findIds, type IdSources } from '../observability/find-ids.ts';
import { ActivitySampler } from '../observability/history/activity-sampler.ts';
import { ClusterHistory } from '../observability/history/cluster-history.ts';
import { UserChanges } from '../observability/timeline/user-changes.ts';
import { interBrokerEntry } from '../requests/authorization/inter-broker-acl.ts';
import type { UnaryEntry } from '../requests/unary-entry.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Replication } from './replication.ts';

const requestCost = 65_536;

export interface Activity {
  readonly sampler: ActivitySampler;
  readonly replicas: Replication['replicas'];
  /** Empty unless this broker serves the console. */
  readonly history: ClusterHistory;
  readonly conditions: BrokerContext['health']['conditions'];
  readonly coordinators: CoordinatorSurvey;
  readonly ids: IdSources;
  readonly hostClock: Clock;
  readonly changes: UserChanges;
  /** The console sets `serve` if it has sessions. */
  readonly relay: { serve?: (request: access.RelayHttpRequest) => Promise<access.RelayHttpResponse> };
}

/** Every broker provides samples, because the console of another broker may need them. */
export function prepareActivity(
  { runtime: { clock, timers }, coordinatorRuntime, config, audit, requests, health: { conditions } }: BrokerContext,
  { publisher, coordinators: link }: Cluster,
  { replicas }: Replication,
  groups: IdSources['groups'],
  transactions: IdSources['transactions'],
): Activity {
  const intervalMs = config['console.history.interval.ms'];
  const sources = { clock, intervalMs, publisher, replicas, groups, requests, conditions };
  const scheduler = longWorkOf({ clock, timers });
  const sampler = new ActivitySampler({ ...sources, scheduler });
  const changes = new UserChanges(() => clock.wallMs());
  if (audit !== undefined) audit.onChange = changes.audited;
  const coordinators = new CoordinatorSurvey(coordinatorRuntime, () => link.addresses);
  return {
    sampler,
    replicas,
    history: new ClusterHistory(intervalMs),
    conditions,
    coordinators,
    ids: { groups, transactions, scheduler },
    hostClock: clock.host,
    changes,
    relay: {},
  };
}

export function activityTable(
  { sampler, replicas, history, changes, ids, relay }: Activity,
  authorizer: Authorizer,
): readonly UnaryEntry[] {
  return [
    interBrokerEntry(authorizer, activityMethods.sampleActivity, requestCost, (request) => sampler.sample(request)),
    interBrokerEntry(authorizer, activityMethods.readHistory, requestCost, () => history.export()),
    interBrokerEntry(authorizer, peerMethods.countDeleted, requestCost, (request) => countDeleted(replicas, request)),
    interBrokerEntry(authorizer, consoleMethods.listChanges, requestCost, () => ({ changes: [...changes.recent] })),
    interBrokerEntry(authorizer, consoleMethods.findIds, requestCost, (request) => findIds(ids, authorizer, request)),
    interBrokerEntry(authorizer, consoleMethods.relayHttp, requestCost, (request) => {
      if (relay.serve === undefined) throw new RpcError('unavailable', 'this broker keeps no sessions');
      return relay.serve(request);
    }),
  ];
}
