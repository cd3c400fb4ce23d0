import { apis, errorCodes, type KafkaErrorName, type RequestOf } from '@naru/kafka-protocol';
import { offsetsTopic } from '../../groups/coordinator/offsets-topic.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { partitionOf } from '../../state-topics/key-partition.ts';
import type { Sender } from '../../transactions/coordinator/connection-fence.ts';
import type { AddPartitions } from '../../transactions/core/add-partitions.ts';
import type { TransactionTopic } from '../../transactions/core/transaction.ts';
import { Access, theCluster } from '../authorization/access.ts';
import { type Needs, need } from '../authorization/required-acls.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { type Admission, admitMarkers } from '../limits/growth.ts';
import { closing } from './kafka-errors.ts';
import { joinTransaction } from './transaction-peer.ts';

export interface NamedPartitions {
  readonly name: string;
  readonly partitions: readonly number[];
}

/** Undefined when a partition does not exist. */
function knownTopic(image: MetadataImage, { name, partitions }: NamedPartitions): TransactionTopic | undefined {
  const topic = image.topics.get(name);
  const isKnown = topic !== undefined && partitions.every((partition) => topic.partitions[partition] !== undefined);
  return isKnown ? { name, id: topic.id, partitions } : undefined;
}

const admitAddition: Admission<Omit<AddPartitions, 'protocol'>> = (deps, { producer, topics }, caller) => {
  const markers = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition, producer })),
  );
  return admitMarkers(deps, { markers }, caller);
};

/** Registers partitions, as clients do in Kafka's first transaction protocol. */
async function addPartitions(
  deps: KafkaDependencies,
  request: Omit<Addition, 'topics'>,
  caller: KafkaCaller,
  topics: readonly TransactionTopic[],
): Promise<KafkaErrorName> {
  const { coordinator } = deps.transactions;
  const sender = senderOf(request, caller);
  const addition = { producer: sender.producer, topics, protocol: 1 } as const;
  const add = async (): Promise<KafkaErrorName> => {
    const result =
      admitAddition(deps, addition, caller) ??
      (await coordinator.addPartitions(request.transactionalId, addition, sender));
    return result === true ? 'NONE' : result.error;
  };
  return coordinator.confirmation.runOrRefuse(request.transactionalId, add, 'NOT_COORDINATOR');
}

const writeTransaction = need('write', 'transactional-id');

const writeTopic = need('write', 'topic');

const readGroup = need('read', 'group');

const clusterAction = need('cluster-action', 'cluster');

function refusalOf(
  { authorizer }: KafkaDependencies,
  caller: KafkaCaller,
  needs: Needs,
  resources: Parameters<Access['refusal']>[1],
): KafkaErrorName | undefined {
  return new Access(authorizer, caller).refusal(needs, resources)?.error;
}

function senderOf(
  { producerId: id, producerEpoch: epoch }: { readonly producerId: number; readonly producerEpoch: number },
  { connectedMs = 0 }: KafkaCaller,
): Sender {
  return { producer: { id, epoch }, connectedMs };
}

type AddPartitionsRequest = RequestOf<typeof apis.addPartitionsToTxn>;

type Addition = Pick<AddPartitionsRequest, 'transactionalId' | 'producerId' | 'producerEpoch' | 'topics'>;

/** Since this version, AddPartitionsToTxn is sent by partition leaders instead of producers (KIP-890). */
const brokersVersion = 4;

export function addPartitionsApi(deps: KafkaDependencies): KafkaApi {
  const ofProducers = [writeTransaction, writeTopic].map((one) => ({ ...one, when: 'in versions 0 to 3' }));
  const needs = [...ofProducers, { ...clusterAction, when: 'from version 4' }];
  const options = { versions: [0, 5], needs, onError: closing(deps) } as const;
  return simpleApi(apis.addPartitionsToTxn, options, async (request, version, caller) => {
    if (version < brokersVersion) return { topics: await addForProducer(deps, request, caller) };
    const refused = refusalOf(deps, caller, [clusterAction], theCluster);
    if (refused !== undefined) return { errorCode: errorCodes[refused] };
    const transactions = await deps.scheduler.map(request.transactions, async (one) => {
      return { transactionalId: one.transactionalId, topics: await addForBroker(deps, one, one.verifyOnly, caller) };
    });
    return { transactions };
  });
}

async function addForProducer(deps: KafkaDependencies, request: Addition, caller: KafkaCaller) {
  const { transactionalId, topics } = request;
  const refused = refusalOf(deps, caller, [writeTransaction], { 'transactional-id': transactionalId });
  return addAllOrNone(
    deps,
    topics,
    (topic) => refused ?? refusalOf(deps, caller, [writeTopic], { topic }),
    async (known) => {
      const added = await addPartitions(deps, request, caller, known);
      return errorCodes[added];
    },
  );
}

function addForBroker(
  deps: KafkaDependencies,
  { topics, ...producer }: Addition,
  isRegistered: boolean,
  caller: KafkaCaller,
) {
  return addAllOrNone(
    deps,
    topics,
    () => undefined,
    async (known) => {
      const refusal = admitAddition(deps, { ...senderOf(producer, caller), topics: isRegistered ? [] : known }, caller);
      if (refusal !== undefined) return errorCodes[refusal.error];
      const joined = known.map(({ name, id, partitions }) => ({
        topic: name,
        topicId: id,
        partitions: [...partitions],
      }));
      const request = { ...producer, topics: joined, isRegistered };
      return (await joinTransaction(deps.transactions.coordinator, request)).errorCode;
    },
  );
}

/** After an error in one topic, the others report OPERATION_NOT_ATTEMPTED. */
async function addAllOrNone(
  deps: KafkaDependencies,
  topics: Addition['topics'],
  denialOf: (topic: string) => KafkaErrorName | undefined,
  add: (known: readonly TransactionTopic[]) => Promise<number>,
) {
  const known = topics.map((topic) => knownTopic(deps.admin.publisher.image, topic));
  const errors = await deps.scheduler.collect(
    topics,
    ({ name }, i) => denialOf(name) ?? (known[i] ? undefined : 'UNKNOWN_TOPIC_OR_PARTITION'),
  );
  const isRejected = errors.some(isDefined);
  const ofAll = isRejected ? errorCodes.OPERATION_NOT_ATTEMPTED : await add(known.filter(isDefined));
  return topics.map(({ name, partitions }, i) => {
    const error = errors[i];
    const errorCode = error === undefined ? ofAll : errorCodes[error];
    return { name, partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })) };
  });
}

function isDefined<Value>(value: Value | undefined): value is Value {
  return value !== undefined;
}

export function addOffsetsApi(deps: KafkaDependencies): KafkaApi {
  const needs = [writeTransaction, readGroup];
  const options = { versions: [0, 4], needs, onError: closing(deps) } as const;
  return simpleApi(apis.addOffsetsToTxn, options, async (request, _version, caller) => {
    const { transactionalId, groupId } = request;
    const refused = refusalOf(deps, caller, needs, { 'transactional-id': transactionalId, group: groupId });
    if (refused !== undefined) return { errorCode: errorCodes[refused] };
    // Creates the topic if this is the first group of the cluster.
    await deps.groups.lookup.find(groupId, caller.listener);
    const { image } = deps.admin.publisher;
    const partitions = image.topics.get(offsetsTopic)?.partitions.length;
    if (partitions === undefined) return { errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE };
    const topic = knownTopic(image, { name: offsetsTopic, partitions: [partitionOf(groupId, partitions)] });
    const added = await addPartitions(deps, request, caller, topic ? [topic] : []);
    return { errorCode: errorCodes[added] };
  });
}
