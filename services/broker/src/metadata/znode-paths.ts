import { parsePatternKey, type ResourcePattern } from './acl.ts';

/**
 * The paths of the coordinator's tree, in the layout of ZooKeeper-era Kafka. Paths are built and parsed only in this
 * file.
 */
export const paths = {
  clusterId: '/cluster/id',
  controller: '/controller',
  controllerEpoch: '/controller_epoch',
  producerIdBlock: '/latest_producer_id_block',
  brokerIds: '/brokers/ids',
  brokerDirectories: '/brokers/directories',
  brokersAway: '/brokers/away',
  brokerLocations: '/brokers/locations',
  topics: '/brokers/topics',
  topicConfigs: '/config/topics',
  brokerConfigs: '/config/brokers',
  resourceConfigs: '/config/resources',
  acls: '/config/acls',
  clientQuotas: '/config/quotas',
  users: '/config/users',
  userSecret: '/config/user_secret',
  deleteTopics: '/admin/delete_topics',
  deletedTopics: '/admin/deleted_topics',
  rebalance: '/admin/rebalance',
  backup: '/backup',

  broker: (brokerId: number): string => `/brokers/ids/${brokerId}`,
  brokerDirectory: (brokerId: number): string => `/brokers/directories/${brokerId}`,
  brokerAway: (brokerId: number): string => `/brokers/away/${brokerId}`,
  brokerLocation: (brokerId: number): string => `/brokers/locations/${brokerId}`,
  topic: (topic: string): string => `/brokers/topics/${topic}`,
  partitions: (topic: string): string => `/brokers/topics/${topic}/partitions`,
  partition: (topic: string, partition: number): string => `/brokers/topics/${topic}/partitions/${partition}`,
  partitionState: (topic: string, partition: number): string =>
    `/brokers/topics/${topic}/partitions/${partition}/state`,
  topicConfig: (topic: string): string => `/config/topics/${topic}`,
  brokerConfig: (name: string): string => `/config/brokers/${name}`,
  resourceConfig: (key: string): string => `/config/resources/${encodeURIComponent(key)}`,
  resourceAcls: (key: string): string => `/config/acls/${encodeURIComponent(key)}`,
  clientQuota: (key: string): string => `/config/quotas/${key}`,
  user: (name: string): string => `/config/users/${encodeName(name)}`,
  deleteTopic: (topic: string): string => `/admin/delete_topics/${topic}`,
  deletedTopic: (topicId: string): string => `/admin/deleted_topics/${topicId}`,
} as const;

/**
 * Persistent parent znodes, parents first, which the first broker creates. Add new paths at the end, because a missing
 * last path identifies a tree from an older release.
 */
export const rootPaths: readonly string[] = [
  '/cluster',
  '/brokers',
  paths.brokerIds,
  paths.brokerDirectories,
  paths.topics,
  '/config',
  paths.topicConfigs,
  paths.brokerConfigs,
  '/admin',
  paths.deleteTopics,
  paths.deletedTopics,
  paths.brokersAway,
  paths.resourceConfigs,
  paths.acls,
  paths.clientQuotas,
  paths.users,
  paths.brokerLocations,
];

type BrokerZnode = 'broker' | 'broker-directory' | 'broker-away' | 'broker-location';

/** The meaning of a path. `other`: a parent without content, or a znode that is not Naru's. */
export type ZnodeSubject =
  | {
      readonly kind:
        | 'cluster-id'
        | 'controller'
        | 'controller-epoch'
        | 'user-secret'
        | 'rebalance'
        | 'backup'
        | 'other';
    }
  | { readonly kind: BrokerZnode; readonly brokerId: number }
  | { readonly kind: 'topic' | 'topic-config' | 'delete-topic'; readonly topic: string }
  | { readonly kind: 'partition-state'; readonly topic: string; readonly partition: number }
  | { readonly kind: 'broker-config' | 'user'; readonly name: string }
  | { readonly kind: 'acls'; readonly pattern: ResourcePattern }
  | { readonly kind: 'resource-config' | 'client-quota'; readonly key: string }
  | { readonly kind: 'deleted-topic'; readonly topicId: string };

const other: ZnodeSubject = { kind: 'other' };

export function subjectOf(path: string): ZnodeSubject {
  if (path === paths.controller) return { kind: 'controller' };
  if (path === paths.controllerEpoch) return { kind: 'controller-epoch' };
  if (path === paths.clusterId) return { kind: 'cluster-id' };
  if (path === paths.userSecret) return { kind: 'user-secret' };
  if (path === paths.rebalance) return { kind: 'rebalance' };
  if (path === paths.backup) return { kind: 'backup' };
  const [, first, second, name, ...rest] = path.split('/');
  if (name === undefined || name === '') return other;
  if (rest.length === 0) return leafSubject(`/${first}/${second}`, name);
  if (first !== 'brokers' || second !== 'topics' || rest.length !== 3) return other;
  const partition = decimalOf(rest[1] as string);
  if (rest[0] !== 'partitions' || rest[2] !== 'state' || partition === undefined) return other;
  return { kind: 'partition-state', topic: name, partition };
}

function leafSubject(parent: string, name: string): ZnodeSubject {
  switch (parent) {
    case paths.brokerIds:
      return brokerSubject('broker', name);
    case paths.brokerDirectories:
      return brokerSubject('broker-directory', name);
    case paths.brokersAway:
      return brokerSubject('broker-away', name);
    case paths.brokerLocations:
      return brokerSubject('broker-location', name);
    case paths.topics:
      return { kind: 'topic', topic: name };
    case paths.topicConfigs:
      return { kind: 'topic-config', topic: name };
    case paths.deleteTopics:
      return { kind: 'delete-topic', topic: name };
    case paths.brokerConfigs:
      return { kind: 'broker-config', name };
    case paths.resourceConfigs:
      return resourceSubject(name);
    case paths.acls:
      return aclsSubject(name);
    case paths.clientQuotas:
      return { kind: 'client-quota', key: name };
    case paths.users:
      return userSubject(name);
    case paths.deletedTopics:
      return { kind: 'deleted-topic', topicId: name };
    default:
      return other;
  }
}

function brokerSubject(kind: BrokerZnode, name: string): ZnodeSubject {
  const brokerId = decimalOf(name);
  return brokerId === undefined ? other : { kind, brokerId };
}

/** A name may contain any characters, but a path component must not be `.` or `..`. */
function encodeName(name: string): string {
  return /^\.{1,2}$/.test(name) ? name.replaceAll('.', '%2E') : encodeURIComponent(name);
}

function userSubject(name: string): ZnodeSubject {
  try {
    return { kind: 'user', name: decodeURIComponent(name) };
  } catch {
    return other;
  }
}

function resourceSubject(name: string): ZnodeSubject {
  const key = decodedName(name);
  return key === undefined ? other : { kind: 'resource-config', key };
}

function aclsSubject(name: string): ZnodeSubject {
  const pattern = parsePatternKey(decodedName(name) ?? '');
  return pattern === undefined ? other : { kind: 'acls', pattern };
}

function decodedName(name: string): string | undefined {
  try {
    return decodeURIComponent(name);
  } catch {
    return undefined;
  }
}

/** Accepts only the canonical form, so `007` is not broker 7. */
function decimalOf(text: string): number | undefined {
  if (!/^(0|[1-9][0-9]{0,9})$/.test(text)) return undefined;
  const value = Number(text);
  return value <= 0x7fff_ffff ? value : undefined;
}
