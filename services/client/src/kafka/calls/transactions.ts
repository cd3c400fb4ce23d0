import { apis, errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, transactionMethods } from '@naru/rpc';
import { assert } from '@naru/runtime';
import { flattened, partitionNumbers } from '../by-topic.ts';
import { afterMarkers } from '../quick-retries.ts';
import { commitFromKafka, commitToKafka } from './group-offsets.ts';
import { inOrderOf, inPartitionOrderOf, type Translation, translate, withMessage } from './translation.ts';

const initProducerId = translate(brokerMethods.initProducerId, async (request, { connection, state }) => {
  if (request.transactionalId === '') {
    return withMessage(await connection.call(apis.initProducerId, { ...request, transactionalId: null }));
  }
  const { next, ...outcome } = await state.transactionsOf(request.transactionalId).init(connection, request);
  return { ...outcome, producerId: next?.id ?? -1, producerEpoch: next?.epoch ?? -1 };
});

const endTransaction = translate(transactionMethods.endTransaction, (request, { connection, state }) => {
  assert(request.producer !== undefined, 'a transaction has a producer');
  return state.transactionsOf(request.transactionalId).end(connection, request.producer, request.committed);
});

const commitOffsets = translate(transactionMethods.commitTransactionOffsets, async (request, context) => {
  const { transactionalId, producer, commit } = request;
  const { connection, pool, state } = context;
  assert(producer !== undefined && commit !== undefined, 'a commit has a producer and offsets');
  const { registry } = state.transactionsOf(transactionalId);
  const errorCode = (await registry?.addGroup(pool, producer, commit.groupId)) ?? errorCodes.NONE;
  if (errorCode !== errorCodes.NONE) return { errorCode, errorMessage: '', offsets: [] };
  const body = { ...commitToKafka(commit), transactionalId, producerId: producer.id, producerEpoch: producer.epoch };
  const ofMember = commit.memberId === '' ? {} : { min: 3, feature: 'offsets of a group member in a transaction' };
  const versions = registry === undefined ? { min: 5, max: 5 } : { ...ofMember, max: 4 };
  const responded = afterMarkers(state.timers, async () =>
    commitFromKafka(commit, await connection.call(apis.txnOffsetCommit, body, versions)),
  );
  registry?.delayEndFor(responded);
  return responded;
});

const listTransactions = translate(transactionMethods.listTransactions, async (request, { connection }) => {
  const { states, producerIds, durationMs, pattern } = request;
  const body = {
    stateFilters: states,
    producerIdFilters: producerIds,
    durationFilter: durationMs > 0 ? durationMs : -1,
    transactionalIdPattern: pattern || null,
  };
  // An earlier version would silently omit the filter.
  const min = pattern !== '' ? 2 : durationMs > 0 ? 1 : 0;
  const feature = `listing transactions by '${pattern !== '' ? 'pattern' : 'durationMs'}'`;
  const response = await connection.call(apis.listTransactions, body, { min, feature });
  const transactions = response.transactionStates.map(({ transactionState: state, ...ids }) => ({ ...ids, state }));
  return { ...withMessage(response), unknownStates: [...response.unknownStateFilters], transactions };
});

const describeTransactions = translate(transactionMethods.describeTransactions, async (request, { connection }) => {
  const response = await connection.call(apis.describeTransactions, request);
  const described = response.transactionStates.map((one) => ({
    ...withMessage(one),
    state: one.transactionState,
    timeoutMs: one.transactionTimeoutMs,
    startedMs: one.transactionStartTimeMs,
    lastStartedMs: one.transactionStartTimeMs,
    producer: { id: one.producerId, epoch: one.producerEpoch },
    topics: one.topics.map(({ topic, partitions }) => ({ topic, partitions: [...partitions] })),
  }));
  return { transactions: inOrderOf(request.transactionalIds, described, ({ transactionalId }) => transactionalId) };
});

const describeProducers = translate(brokerMethods.describeProducers, async ({ partitions }, { connection }) => {
  const { topics } = await connection.call(apis.describeProducers, { topics: partitionNumbers(partitions) });
  const described = flattened(topics).map((one) => ({
    ...one,
    producers: one.activeProducers.map((active) => ({
      ...active,
      transactionStartOffset: active.currentTxnStartOffset,
    })),
  }));
  return { partitions: inPartitionOrderOf(partitions, described) };
});

/** Each marker has a request of its own, because the response identifies a marker only by its producer id. */
const writeMarkers = translate(transactionMethods.writeMarkers, async ({ markers }, { connection }) => {
  const results = markers.map(async ({ producer, committed, coordinatorEpoch, ...place }) => {
    assert(producer !== undefined, 'a marker has a producer');
    const ids = { producerId: producer.id, producerEpoch: producer.epoch, coordinatorEpoch };
    const marker = { ...ids, transactionResult: committed, topics: partitionNumbers([place]) };
    const response = await connection.call(apis.writeTxnMarkers, { markers: [marker] });
    return inPartitionOrderOf([place], flattened(response.markers.flatMap(({ topics }) => topics)));
  });
  return { results: (await Promise.all(results)).flat() };
});

export const transactionCalls: readonly Translation[] = [
  initProducerId,
  endTransaction,
  commitOffsets,
  listTransactions,
  describeTransactions,
  describeProducers,
  writeMarkers,
];
