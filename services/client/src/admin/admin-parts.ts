import type { Cluster } from '../cluster/cluster.ts';
import { ScheduleChanges } from '../schedules/schedule-changes.ts';
import { AclAdmin } from './acl-admin.ts';
import { BlockedKeyAdmin } from './blocked-key-admin.ts';
import { CallRunner } from './call-runner.ts';
import { ClusterAdmin } from './cluster-admin.ts';
import { ConfigAdmin } from './config-admin.ts';
import { DeadJobAdmin } from './dead-job-admin.ts';
import { FeatureAdmin } from './feature-admin.ts';
import { GroupAdmin } from './group-admin.ts';
import { type BasicCalls, KafkaJsAdmin } from './kafkajs-admin.ts';
import { LogAdmin } from './log-admin.ts';
import { PermissionAdmin } from './permission-admin.ts';
import { PlacementAdmin } from './placement-admin.ts';
import { QuotaAdmin } from './quota-admin.ts';
import { ShareOffsetAdmin } from './share-offset-admin.ts';
import { TopicAdmin } from './topic-admin.ts';
import { TransactionAdmin } from './transaction-admin.ts';
import { UserAdmin } from './user-admin.ts';

function createParts(admin: BasicCalls, cluster: Cluster) {
  const groupAdmin = new GroupAdmin(cluster);
  const shareOffsetAdmin = new ShareOffsetAdmin(groupAdmin);
  return {
    cluster,
    calls: new CallRunner(cluster),
    topicAdmin: new TopicAdmin(cluster),
    clusterAdmin: new ClusterAdmin(cluster),
    featureAdmin: new FeatureAdmin(cluster),
    configAdmin: new ConfigAdmin(cluster),
    groupAdmin,
    shareOffsetAdmin,
    deadJobAdmin: new DeadJobAdmin(cluster, shareOffsetAdmin),
    blockedKeyAdmin: new BlockedKeyAdmin(cluster, shareOffsetAdmin),
    placementAdmin: new PlacementAdmin(cluster),
    logAdmin: new LogAdmin(cluster),
    permissionAdmin: new PermissionAdmin(cluster),
    aclAdmin: new AclAdmin(cluster),
    userAdmin: new UserAdmin(cluster),
    quotaAdmin: new QuotaAdmin(cluster),
    transactionAdmin: new TransactionAdmin(cluster),
    scheduleChanges: new ScheduleChanges(cluster),
    kafkaJsAdmin: new KafkaJsAdmin(admin),
  } as const;
}

/** The objects that implement the calls of one `Admin`. */
type AdminParts = ReturnType<typeof createParts>;

/** Takes the place of a private field, which the classes in `calls/` could not share. */
const partsByAdmin = new WeakMap<object, AdminParts>();

export function attachParts(admin: BasicCalls, cluster: Cluster): AdminParts {
  const parts = createParts(admin, cluster);
  partsByAdmin.set(admin, parts);
  return parts;
}

export function partsOf(admin: object): AdminParts {
  const parts = partsByAdmin.get(admin);
  if (parts === undefined) throw new TypeError('a method of Admin must be called on its object: admin.listTopics()');
  return parts;
}
