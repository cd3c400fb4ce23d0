import type { broker } from '@naru/rpc';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { partitionsPerTopicMax } from '../../controller/core/topic-replicas.ts';
import { bytesOf, itemBytes, sumOf, textBytes, topicSettingsBytes } from '../../memory/sizes.ts';
import type { ConfigOverrides, MetadataImage } from '../../metadata/metadata-image.ts';
import type { Caller } from '../../security/caller.ts';
import type { RequestDependencies } from '../request-dependencies.ts';

/** Charges the state that a request would create to the budget of memory, or refuses the request. */
export type Admission<Request> = (deps: RequestDependencies, request: Request, caller: Caller) => Refusal | undefined;

/** Every client retries this error at the same coordinator. */
export function whileLoading(reason: string | undefined): Refusal | undefined {
  return reason === undefined ? undefined : refuse('COORDINATOR_LOAD_IN_PROGRESS', reason);
}

function whileThrottled(reason: string | undefined): Refusal | undefined {
  return reason === undefined ? undefined : refuse('THROTTLING_QUOTA_EXCEEDED', reason);
}

export const admitTransactionalId: Admission<{ readonly transactionalId: string }> = (deps, request, caller) => {
  const { transactionalId: resource } = request;
  if (resource === '') return undefined;
  const found = deps.transactions.coordinator.describe(resource);
  if (!('error' in found) || found.error !== 'TRANSACTIONAL_ID_NOT_FOUND') return undefined;
  const bytes = { 'transactional-ids': itemBytes.transactionalId + textBytes(resource) };
  return whileLoading(deps.memory.admit(caller, { resource, bytes }));
};

interface MarkedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly producer?: { readonly id: number } | undefined;
}

/**
 * A marker leaves a producer in its partition even if the transaction has no records there, and the markers of a
 * coordinator cannot be refused. The replicas on this broker stand for those on all brokers.
 */
export const admitMarkers: Admission<{ readonly markers: readonly MarkedPartition[] }> = (deps, request, caller) => {
  const { markers } = request;
  const added = markers.filter(({ topic, partition, producer }) => {
    const found = deps.logs.replicas.find(topic, '', partition);
    return found.kind === 'partition' && !found.partition.log.producers.knows(producer?.id ?? -1);
  });
  const bytes = { producers: added.length * itemBytes.producer, transactions: markers.length * itemBytes.producer };
  return whileLoading(deps.memory.admit(caller, { resource: markers[0]?.topic ?? '', bytes }));
};

export const admitTopics: Admission<broker.CreateTopicsRequest> = (deps, request, caller) => {
  const { publisher, creationLimits } = deps.admin;
  const missing = request.topics.filter(({ name }) => !publisher.image.topics.has(name));
  const topics = missing.map(({ name, numPartitions, assignments, replicationFactor, configs }) => ({
    name,
    configs,
    count: assignments.length || (numPartitions > 0 ? numPartitions : (creationLimits?.defaultPartitions ?? 1)),
    replicationFactor,
  }));
  return admitPartitions(deps, { ...request, topics }, caller);
};

interface NewPartitions {
  /** `count` includes the partitions that the topic already has. */
  readonly topics: readonly {
    readonly name: string;
    readonly count: number;
    readonly replicationFactor?: number;
    readonly configs?: object;
  }[];
  readonly validateOnly: boolean;
}

const usualReplicationFactor = 3;

/** Assumes that the replicas are spread evenly, and that other brokers have about as much room as this one. */
export const admitPartitions: Admission<NewPartitions> = ({ admin, memory }, { topics, validateOnly }, caller) => {
  const { image } = admin.publisher;
  const bytes = { partitions: 0, settings: 0 };
  let total = 0;
  for (const { name, count, replicationFactor = -1, configs } of topics) {
    const existing = image.topics.get(name)?.partitions ?? [];
    const added = count > partitionsPerTopicMax ? 0 : Math.max(0, count - existing.length);
    const factor = existing[0]?.replicas.length ?? (replicationFactor > 0 ? replicationFactor : usualReplicationFactor);
    const hostedShare = Math.min(1, factor / image.brokers.size);
    total += added;
    bytes.settings += topicSettingsBytes(Object.entries(configs ?? {}));
    bytes.partitions += added * (itemBytes.partition + hostedShare * (itemBytes.replica + itemBytes.segment));
  }
  // A request that can never succeed receives its own error from the handler.
  if (validateOnly || total > (admin.creationLimits?.partitionsMax ?? total)) return undefined;
  return whileThrottled(memory.admit(caller, { resource: topics[0]?.name ?? '', bytes }));
};

/** Only the targets need room, because a reassignment is also how an operator relieves a full broker. */
export const admitReassignments: Admission<broker.AlterPartitionReassignmentsRequest> = (deps, { partitions }) => {
  const counts = new Map<number, number>();
  for (const { topic, partition, target } of partitions) {
    const replicas = deps.admin.publisher.image.topics.get(topic)?.partitions[partition]?.replicas;
    for (const id of target) if (replicas?.includes(id) === false) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  for (const [id, count] of counts) {
    const name = id === deps.describe.brokerId ? undefined : `broker ${id}`;
    const reason = deps.memory.admitReplicas(name, count * (itemBytes.replica + itemBytes.segment));
    if (reason !== undefined) return whileThrottled(reason);
  }
  return undefined;
};

/** Numbers and names are at most this long. Lists can be longer. */
const shortValueLengthMax = 32;

/** An operator needs the short settings of topics and of known brokers to free memory, so those are never refused. */
export function admitConfigs(
  overridesOf: (image: MetadataImage, resource: broker.ConfigResource | undefined) => ConfigOverrides | undefined,
): Admission<broker.AlterConfigsRequest> {
  return ({ admin, memory }, { resources, validateOnly }, caller) => {
    const { image } = admin.publisher;
    const settings = sumOf(validateOnly ? [] : resources, ({ resource, set }) => {
      const { type, name = '' } = resource ?? {};
      const isKnownBroker = type === 'broker' && (name === '' || image.directories.has(Number(name)));
      const lengthMin = type === 'topic' || type === 'broker-logger' || isKnownBroker ? shortValueLengthMax + 1 : 0;
      const known = overridesOf(image, resource);
      const charged = Object.entries(set).filter(([, value]) => value.length >= lengthMin);
      const replaced = [...(known ?? [])].filter(([key]) => (set[key]?.length ?? -1) >= lengthMin);
      const bytes = Math.max(0, topicSettingsBytes(charged) - topicSettingsBytes(replaced));
      return bytes > 0 && !known?.size ? bytes + itemBytes.setting + bytesOf(name) : bytes;
    });
    return whileThrottled(memory.admit(caller, { resource: '', bytes: { settings } }));
  };
}

/** For the ACLs, users or quotas that `addedBy` finds in a request. */
export function admitSettings<Request>(addedBy: (request: Request) => readonly unknown[]): Admission<Request> {
  return ({ memory }, request, caller) => {
    const settings = sumOf(addedBy(request), (item) => itemBytes.setting + bytesOf(item));
    return whileThrottled(memory.admit(caller, { resource: '', bytes: { settings } }));
  };
}
