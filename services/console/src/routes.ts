import { type ApiRoute, get } from './api-route.ts';
import { operations, resourceTypes } from './api-types.ts';
import { ServiceTopics } from './applications/service-topics.ts';
import type { BrokerView } from './broker-view.ts';
import { changeRoutes } from './change/change-routes.ts';
import type { ClientPool } from './client-pool.ts';
import { aclList, quotaList, userList } from './cluster/access-control.ts';
import { blockedKeys } from './cluster/blocked-keys.ts';
import { deadJobPage } from './cluster/dead-jobs.ts';
import { LogSizes } from './cluster/extents.ts';
import { groupDetail, groupHistory, groupPage, groupsOfTopic } from './cluster/groups.ts';
import { clusterHistory, topicHistory } from './cluster/history.ts';
import { describeNodes } from './cluster/nodes.ts';
import { overviewOf } from './cluster/overview.ts';
import { reassignmentsOf } from './cluster/reassignments.ts';
import { scheduledPage, scheduledTopics } from './cluster/scheduled.ts';
import { settingsOf } from './cluster/settings.ts';
import { topicDetail, topicNamed, topicPage } from './cluster/topics.ts';
import { HangingTransactions, transactionPage } from './cluster/transactions.ts';
import { dataRoutes } from './data-routes.ts';
import { Registry } from './formats/registry.ts';
import { serviceSettings } from './service-settings.ts';

const describeCluster = ['describe', 'cluster'] as const;
const describeTopic = ['describe', 'topic'] as const;
const describeGroup = ['describe', 'group'] as const;

/** The table of all routes that need a user. */
export function apiRoutes(broker: BrokerView, clients: ClientPool): ApiRoute[] {
  const registry = new Registry(serviceSettings(broker, 'schema.registry'));
  const serviceTopics = new ServiceTopics(broker);
  const sizes = new LogSizes();
  const hanging = new HangingTransactions(broker, clients);
  return [
    get('permissions', 'per-item', ({ user, query }) => {
      const type = query.oneOf('type', resourceTypes);
      const name = type === 'cluster' ? undefined : query.needed('name');
      return operations.filter((operation) => user.may(operation, type, name));
    }),
    get('overview', describeCluster, async ({ view }) => overviewOf(view, await serviceTopics.internal())),
    get('timeline', describeCluster, ({ view }) => view.timeline()),
    get('history', describeCluster, clusterHistory),
    get('nodes', describeCluster, (request) => describeNodes(broker, sizes.disks(request))),
    get('brokers/:id/directories', describeCluster, (request) => sizes.directories(request)),
    get('broker-settings', ['describe-configs', 'cluster'], ({ view, access, query }) => {
      return settingsOf(view, access.admin, { type: 'broker', name: query.needed('id') });
    }),
    get('reassignments', describeCluster, reassignmentsOf),
    get('acls', describeCluster, aclList),
    get('users', describeCluster, userList),
    get('quotas', ['describe-configs', 'cluster'], quotaList),
    get('topics', 'per-item', async (request) => {
      const { view, query } = request;
      return topicPage(
        view,
        query,
        query.flag('sizes') ? await sizes.byTopic(request) : undefined,
        await serviceTopics.internal(),
      );
    }),
    get('topics/:topic', describeTopic, async ({ view, topic, query }) =>
      topicDetail(view, topic, query, await serviceTopics.internal()),
    ),
    get('topics/:topic/extents', describeTopic, (request) => sizes.partitionsOf(request)),
    get('topics/:topic/history', describeTopic, ({ view, topic }) => topicHistory(view, topicNamed(view, topic).name)),
    get('topics/:topic/groups', describeTopic, groupsOfTopic),
    get('topics/:topic/settings', ['describe-configs', 'topic'], ({ view, access, topic }) => {
      return settingsOf(view, access.admin, { type: 'topic', name: topicNamed(view, topic).name });
    }),
    get('topics/:topic/scheduled', ['read', 'topic'], scheduledPage),
    get('scheduled', 'per-item', scheduledTopics),
    get('groups', 'per-item', groupPage),
    // The group id is a query parameter, because it can be any string, including `..`, which a path cannot contain.
    get('group', describeGroup, groupDetail),
    get('group/history', describeGroup, groupHistory),
    get('group/dead-jobs', describeGroup, deadJobPage),
    get('group/blocked-keys', describeGroup, blockedKeys),
    get('transactions', 'per-item', transactionPage),
    get('transactions/hanging', describeCluster, (request) => hanging.list(request)),
    ...changeRoutes(broker, hanging, registry, serviceTopics),
    ...dataRoutes(broker, registry),
  ];
}
