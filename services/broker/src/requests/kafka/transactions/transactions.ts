import { apis, errorCodes, type KafkaErrorName, type RequestOf } from '@naru/kafka-protocol';
import { offsetsTopic } from '../../../groups/coordinator/offsets-topic.ts';
import { partitionOf } from '../../../state-topics/key-partition.ts';
import { OutdatedConnectionError, type Sender } from '../../../transactions/coordinator/connection-fence.ts';
import type { TransactionTopic } from '../../../transactions/core/transaction.ts';
import { Access, theCluster } from '../../authorization/access.ts';
import { type Needs, need } from '../../authorization/required-acls.ts';
import { addPartitions, knownTopic } from '../../transactions/add-partitions.ts';
import { commitTransactionOffsetsRule } from '../../transactions/commit-offsets.ts';
import { describeTransactionsRule } from '../../transactions/describe-transactions.ts';
import { endTransactionRule } from '../../transactions/end-transaction.ts';
import { listTransactionsRule } from '../../transactions/list-transactions.ts';
import { joinTransaction } from '../../transactions/transaction-peer.ts';
import { writeMarkersRule } from '../../transactions/write-markers.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

const writeTransaction = need('write', 'transactional-id');
const writeTopic = need('write', 'topic');
const readGroup = need('read', 'group');
const clusterAction = need('cluster-action', 'cluster');

/** Since these versions, clients know PRODUCER_FENCED; before them, INVALID_PRODUCER_EPOCH has the same meaning. */
const fencedVersion = 2;
/** Since this version of EndTxn, each transaction has an epoch of its own (KIP-890). */
const secondProtocolVersion = 5;

export function fencedCode(errorCode: number, isKnown: boolean): number {
  return errorCode === errorCodes.PRODUCER_FENCED && !isKnown ? errorCodes.INVALID_PRODUCER_EPOCH : errorCode;
}

/**
 * AddPartitionsToTxn 0–5, AddOffsetsToTxn 0–4, EndTxn 0–5, TxnOffsetCommit 0–6, ListTransactions 0–2,
 * DescribeTransactions 0, WriteTxnMarkers 1–2.
 */
export function transactionApis(deps: KafkaDependencies): readonly KafkaApi[] {
  const own = [addPartitionsApi(deps), addOffsetsApi(deps), endApi(deps), commitOffsetsApi(deps)];
  return [...own, listApi(deps), describeApi(deps), writeMarkersApi(deps)];
}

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

/**
 * A delayed request closes its connection, because a response could only confuse a client that no longer waits for it.
 */
function closing({ logger }: KafkaDependencies): (error: unknown, name: string) => string | undefined {
  const failed = unexpected(logger);
  return (error, name) => (error instanceof OutdatedConnectionError ? error.message : failed(error, name));
}

type AddPartitionsRequest = RequestOf<typeof apis.addPartitionsToTxn>;
type Addition = Pick<AddPartitionsRequest, 'transactionalId' | 'producerId' | 'producerEpoch' | 'topics'>;

/** Since this version, AddPartitionsToTxn is sent by partition leaders instead of producers (KIP-890). */
const brokersVersion = 4;

function addPartitionsApi(deps: KafkaDependencies): KafkaApi {
  const ofProducers = [writeTransaction, writeTopic].map((one) => ({ ...one, when: 'in versions 0 to 3' }));
  const needs = [...ofProducers, { ...clusterAction, when: 'from version 4' }];
  const options = { versions: [0, 5], needs, onError: closing(deps) } as const;
  return simpleApi(apis.addPartitionsToTxn, options, async (request, version, caller) => {
    if (version < brokersVersion) return { topics: await addForProducer(deps, request, version, caller) };
    const refused = refusalOf(deps, caller, [clusterAction], theCluster);
    if (refused !== undefined) return { errorCode: errorCodes[refused] };
    const transactions = request.transactions.map(async (one) => {
      return { transactionalId: one.transactionalId, topics: await addForBroker(deps, one, one.verifyOnly) };
    });
    return { transactions: await Promise.all(transactions) };
  });
}

async function addForProducer(deps: KafkaDependencies, request: Addition, version: number, caller: KafkaCaller) {
  const { transactionalId, topics } = request;
  const refused = refusalOf(deps, caller, [writeTransaction], { 'transactional-id': transactionalId });
  return addAllOrNone(
    deps,
    topics,
    (topic) => refused ?? refusalOf(deps, caller, [writeTopic], { topic }),
    async (known) => {
      const added = await addPartitions(deps.transactions, transactionalId, senderOf(request, caller), known);
      return fencedCode(errorCodes[added], version >= fencedVersion);
    },
  );
}

function addForBroker(deps: KafkaDependencies, { topics, ...producer }: Addition, isRegistered: boolean) {
  return addAllOrNone(
    deps,
    topics,
    () => undefined,
    async (known) => {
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
  const errors = topics.map(({ name }, i) => denialOf(name) ?? (known[i] ? undefined : 'UNKNOWN_TOPIC_OR_PARTITION'));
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

function addOffsetsApi(deps: KafkaDependencies): KafkaApi {
  const needs = [writeTransaction, readGroup];
  const options = { versions: [0, 4], needs, onError: closing(deps) } as const;
  return simpleApi(apis.addOffsetsToTxn, options, async (request, version, caller) => {
    const { transactionalId, groupId } = request;
    const sender = senderOf(request, caller);
    const refused = refusalOf(deps, caller, needs, { 'transactional-id': transactionalId, group: groupId });
    if (refused !== undefined) return { errorCode: errorCodes[refused] };
    // Creates the topic if this is the first group of the cluster.
    await deps.groups.lookup.find(groupId, caller.listener);
    const { image } = deps.admin.publisher;
    const partitions = image.topics.get(offsetsTopic)?.partitions.length;
    if (partitions === undefined) return { errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE };
    const topic = knownTopic(image, { name: offsetsTopic, partitions: [partitionOf(groupId, partitions)] });
    const added = await addPartitions(deps.transactions, transactionalId, sender, topic ? [topic] : []);
    return { errorCode: fencedCode(errorCodes[added], version >= fencedVersion) };
  });
}

function endApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 5], needs: endTransactionRule.needs, onError: closing(deps) } as const;
  return simpleApi(apis.endTxn, options, async (request, version, caller) => {
    const { transactionalId, producerId: id, producerEpoch: epoch, committed } = request;
    const ended = await deps.calls.endTransaction(
      { transactionalId, producer: { id, epoch }, committed },
      caller,
      version < secondProtocolVersion ? { version: 1, connectedMs: caller.connectedMs ?? 0 } : { version: 2 },
    );
    return {
      errorCode: fencedCode(ended.errorCode, version >= fencedVersion),
      producerId: ended.next?.id,
      producerEpoch: ended.next?.epoch,
    };
  });
}

/** Before this version, clients stop after COORDINATOR_LOAD_IN_PROGRESS. */
const loadingVersion = 2;
/** Since this version, clients know TRANSACTION_ABORTABLE (KIP-890). */
const abortableVersion = 4;
/** Since this version, the coordinator of the group registers its partition (KIP-890). */
const registeringVersion = 5;
/** Since this version, topics are identified by id, and clients know more errors of groups (KIP-1319). */
const topicIdVersion = 6;

function commitOffsetsApi(deps: KafkaDependencies): KafkaApi {
  const { needs } = commitTransactionOffsetsRule;
  const options = { versions: [0, 6], needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.txnOffsetCommit, options, async ({ topics, ...request }, version, caller) => {
    const { transactionalId, groupId, generationId, memberId, producerId: id, producerEpoch: epoch } = request;
    const { topicNames } = deps.admin.publisher.image;
    const names = topics.map(({ name, topicId }) => (version >= topicIdVersion ? topicNames.get(topicId) : name));
    const offsets = topics.flatMap(({ partitions }, i) =>
      (names[i] === undefined ? [] : partitions).map(
        ({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
          topic: names[i] ?? '',
          partition: partitionIndex,
          offset: committedOffset,
          leaderEpoch: committedLeaderEpoch,
          metadata: committedMetadata ?? '',
        }),
      ),
    );
    const commit = { groupId, generationId, memberId, groupInstanceId: request.groupInstanceId ?? '', offsets };
    const committed = await deps.calls.commitTransactionOffsets(
      { transactionalId, producer: { id, epoch }, commit },
      caller,
      { isRegistered: version < registeringVersion, knowsAbsentGroups: version >= topicIdVersion },
    );
    let next = 0;
    const errorCode = (name: string | undefined): number => {
      if (name === undefined) return errorCodes.UNKNOWN_TOPIC_ID;
      return offsetCodeIn(version, committed.offsets[next++]?.errorCode ?? committed.errorCode);
    };
    return {
      topics: topics.map(({ name, topicId, partitions }, i) => ({
        name,
        topicId,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorCode(names[i]) })),
      })),
    };
  });
}

/** Replaces the error codes that a client of this version of TxnOffsetCommit would treat as fatal. */
function offsetCodeIn(version: number, code: number): number {
  switch (code) {
    case errorCodes.COORDINATOR_LOAD_IN_PROGRESS:
      return version < loadingVersion ? errorCodes.COORDINATOR_NOT_AVAILABLE : code;
    case errorCodes.TRANSACTION_ABORTABLE:
      return version < abortableVersion ? errorCodes.INVALID_TXN_STATE : code;
    case errorCodes.STALE_MEMBER_EPOCH:
      return version < topicIdVersion ? errorCodes.ILLEGAL_GENERATION : code;
    default:
      return code;
  }
}

function listApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 2], needs: listTransactionsRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.listTransactions, options, async (request, _, caller) => {
    const { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern } = request;
    const wanted = {
      states: [...stateFilters],
      producerIds: [...producerIdFilters],
      durationMs: durationFilter,
      pattern: transactionalIdPattern ?? '',
    };
    const { errorCode, unknownStates, transactions } = await deps.calls.listTransactions(wanted, caller);
    return {
      errorCode,
      unknownStateFilters: unknownStates,
      transactionStates: transactions.map(({ state, ...listed }) => ({ ...listed, transactionState: state })),
    };
  });
}

function describeApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 0],
    needs: describeTransactionsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeTransactions, options, async ({ transactionalIds }, _, caller) => {
    const { transactions } = await deps.calls.describeTransactions({ transactionalIds: [...transactionalIds] }, caller);
    return {
      transactionStates: transactions.map((described) => ({
        errorCode: described.errorCode,
        transactionalId: described.transactionalId,
        transactionState: described.state,
        transactionTimeoutMs: described.timeoutMs,
        transactionStartTimeMs: described.lastStartedMs,
        producerId: described.producer?.id ?? -1,
        producerEpoch: described.producer?.epoch ?? -1,
        topics: described.topics,
      })),
    };
  });
}

/** Since this transaction version, a marker has a higher epoch than the records (KIP-1228). */
const raisingVersion = 2;

function writeMarkersApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [1, 2], needs: writeMarkersRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.writeTxnMarkers, options, async (request, _, caller) => {
    const markers = request.markers.flatMap(({ topics, transactionResult: committed, ...marker }) => {
      const producer = { id: marker.producerId, epoch: marker.producerEpoch };
      const raisesEpoch = marker.transactionVersion >= raisingVersion;
      const shared = { producer, committed, coordinatorEpoch: marker.coordinatorEpoch, raisesEpoch };
      return topics.flatMap(({ name, partitionIndexes }) =>
        partitionIndexes.map((partition) => ({ topic: name, partition, ...shared })),
      );
    });
    const { results } = await deps.calls.writeMarkers({ markers }, caller);
    let next = 0;
    const errorCode = (): number => results[next++]?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR;
    return {
      markers: request.markers.map(({ producerId, topics }) => ({
        producerId,
        topics: topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode: errorCode() })),
        })),
      })),
    };
  });
}
