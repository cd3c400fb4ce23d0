import { apis, errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import { offsetsTopic } from '../../../groups/coordinator/offsets-topic.ts';
import { partitionOf } from '../../../state-topics/key-partition.ts';
import { OutdatedConnectionError, type Sender } from '../../../transactions/coordinator/connection-fence.ts';
import { Access } from '../../authorization/access.ts';
import { type Needs, need } from '../../authorization/required-acls.ts';
import { addPartitions, knownTopic } from '../../transactions/add-partitions.ts';
import { commitTransactionOffsetsRule } from '../../transactions/commit-offsets.ts';
import { describeTransactionsRule } from '../../transactions/describe-transactions.ts';
import { endTransactionRule } from '../../transactions/end-transaction.ts';
import { listTransactionsRule } from '../../transactions/list-transactions.ts';
import { writeMarkersRule } from '../../transactions/write-markers.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

const writeTransaction = need('write', 'transactional-id');
const writeTopic = need('write', 'topic');
const readGroup = need('read', 'group');

/** Since these versions, clients know PRODUCER_FENCED; before them, INVALID_PRODUCER_EPOCH has the same meaning. */
const fencedVersion = 2;
/** Since this version of EndTxn, each transaction has an epoch of its own (KIP-890). */
const secondProtocolVersion = 5;

export function fencedCode(errorCode: number, isKnown: boolean): number {
  return errorCode === errorCodes.PRODUCER_FENCED && !isKnown ? errorCodes.INVALID_PRODUCER_EPOCH : errorCode;
}

/**
 * AddPartitionsToTxn 0–3, AddOffsetsToTxn 0–4, EndTxn 0–5, TxnOffsetCommit 0–5, ListTransactions 0–2,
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

/** Registers all partitions or none. After an error in one partition, the others report OPERATION_NOT_ATTEMPTED. */
function addPartitionsApi(deps: KafkaDependencies): KafkaApi {
  const needs = [writeTransaction, writeTopic];
  const options = { versions: [0, 3], needs, onError: closing(deps) } as const;
  return simpleApi(apis.addPartitionsToTxn, options, async (request, version, caller) => {
    const { transactionalId, topics } = request;
    const sender = senderOf(request, caller);
    const { image } = deps.admin.publisher;
    const refused = refusalOf(deps, caller, [writeTransaction], { 'transactional-id': transactionalId });
    const known = topics.map((topic) => knownTopic(image, topic));
    const errors = topics.map(({ name }, i) => {
      const forbidden = refusalOf(deps, caller, [writeTopic], { topic: name });
      return forbidden ?? (known[i] === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : undefined);
    });
    const isWhole = errors.every((error) => error === undefined);
    const all =
      refused ??
      (isWhole
        ? await addPartitions(deps.transactions, transactionalId, sender, known.filter(isDefined))
        : 'OPERATION_NOT_ATTEMPTED');
    return {
      topics: topics.map(({ name, partitions }, i) => {
        const code = errorCodes[refused ?? errors[i] ?? all];
        const errorCode = fencedCode(code, version >= fencedVersion);
        return { name, partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })) };
      }),
    };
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
/** Since this version, the coordinator of the group registers its partition (KIP-890). */
const registeringVersion = 5;

function commitOffsetsApi(deps: KafkaDependencies): KafkaApi {
  const { needs } = commitTransactionOffsetsRule;
  const options = { versions: [0, 5], needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.txnOffsetCommit, options, async ({ topics, ...request }, version, caller) => {
    const { transactionalId, groupId, generationId, memberId, producerId: id, producerEpoch: epoch } = request;
    const offsets = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
        topic: name,
        partition: partitionIndex,
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata: committedMetadata ?? '',
      })),
    );
    const commit = { groupId, generationId, memberId, groupInstanceId: request.groupInstanceId ?? '', offsets };
    const committed = await deps.calls.commitTransactionOffsets(
      { transactionalId, producer: { id, epoch }, commit },
      caller,
      version < registeringVersion,
    );
    let next = 0;
    const errorCode = (): number => {
      const code = committed.offsets[next++]?.errorCode ?? committed.errorCode;
      // Producers know only ILLEGAL_GENERATION, and abort the transaction when they receive it. Any other error is
      // fatal to the producer.
      if (code === errorCodes.STALE_MEMBER_EPOCH) return errorCodes.ILLEGAL_GENERATION;
      const isLoading = code === errorCodes.COORDINATOR_LOAD_IN_PROGRESS && version < loadingVersion;
      return isLoading ? errorCodes.COORDINATOR_NOT_AVAILABLE : code;
    };
    return {
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorCode() })),
      })),
    };
  });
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
        transactionStartTimeMs: described.startedMs,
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
