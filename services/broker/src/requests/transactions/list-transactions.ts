import { apis } from '@naru/kafka-protocol';
import { transactionMethods, type transactions } from '@naru/rpc';
import { isCostly, topicPattern as linearPattern } from '../../groups/server-assigned/topic-pattern.ts';
import type { Transaction, TransactionStatus } from '../../transactions/core/transaction.ts';
import { Access } from '../authorization/access.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { noError, wireError } from '../groups/group-dependencies.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';

/** Kafka's names for the states. */
export const stateNames: { readonly [Status in TransactionStatus]: string } = {
  empty: 'Empty',
  ongoing: 'Ongoing',
  'prepare-commit': 'PrepareCommit',
  'prepare-abort': 'PrepareAbort',
  'complete-commit': 'CompleteCommit',
  'complete-abort': 'CompleteAbort',
};
const knownStates: ReadonlySet<string> = new Set([...Object.values(stateNames), 'Dead', 'PrepareEpochFence']);

const needs = [need('describe', 'transactional-id')];

export const listTransactionsApi = defineApi(transactionMethods.listTransactions, {
  cost: largeCost,
  // The handler omits the transactions that the client may not describe.
  rule: { needs, apply: (_, request, handle) => handle(request) },
  handle: ({ admin, authorizer, transactions }, request, caller, isKafka?: boolean) =>
    listTransactions(transactions, request, new Access(authorizer, caller), admin.clock.wallMs(), isKafka),
  audit: 'none',
}).withKafka(apis.listTransactions, [0, 2], async (request, { call }) => {
  const { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern } = request;
  const wanted = {
    states: [...stateFilters],
    producerIds: [...producerIdFilters],
    durationMs: durationFilter,
    pattern: transactionalIdPattern ?? '',
  };
  const { errorCode, unknownStates, transactions } = await call(wanted, true);
  return {
    errorCode,
    unknownStateFilters: errorCode === 0 ? unknownStates : [],
    transactionStates: transactions.map(({ transactionalId, producerId, state }) => ({
      transactionalId,
      producerId,
      transactionState: state,
    })),
  };
});

/** ListTransactions: the transactions that this broker coordinates. */
async function listTransactions(
  { coordinator, patterns }: TransactionDependencies,
  { states, producerIds, durationMs, pattern }: transactions.ListTransactionsRequest,
  access: Access,
  nowMs: number,
  isKafka = false,
): Promise<transactions.ListTransactionsResponse> {
  const unknownStates = states.filter((state) => !knownStates.has(state));
  const isForWorker = isCostly(pattern);
  const isValid = !isForWorker || (await patterns.isValid(pattern));
  if (coordinator.isLoading) return { ...wireError('COORDINATOR_LOAD_IN_PROGRESS'), unknownStates, transactions: [] };
  const isNamed = pattern === '' || isForWorker ? () => true : linearPattern(pattern);
  if (isNamed === undefined || !isValid)
    return { ...wireError('INVALID_REGULAR_EXPRESSION'), unknownStates, transactions: [] };
  const [wantedStates, wantedIds] = [new Set(states), new Set(producerIds)];
  const isWanted = ({ status, producer, startedMs }: Transaction): boolean => {
    if (states.length > 0 && !wantedStates.has(stateNames[status])) return false;
    if (producerIds.length > 0 && !wantedIds.has(producer.id)) return false;
    // The SDK promises only open transactions for a duration, whereas Kafka compares the last start of all.
    return durationMs <= 0 || ((isKafka || isOpen(status)) && nowMs - startedMs >= durationMs);
  };
  const listed: transactions.ListTransactionsResponse['transactions'] = [];
  await coordinator.each((transactionalId, transaction) => {
    if (!isWanted(transaction) || !isNamed(transactionalId)) return;
    if (!access.meets(needs, { 'transactional-id': transactionalId })) return;
    listed.push({ transactionalId, producerId: transaction.producer.id, state: stateNames[transaction.status] });
  });
  if (!isForWorker) return { ...noError, unknownStates, transactions: listed };
  const ids = listed.map(({ transactionalId }) => transactionalId);
  const named = new Set(await patterns.filter(pattern, ids));
  return {
    ...noError,
    unknownStates,
    transactions: listed.filter(({ transactionalId }) => named.has(transactionalId)),
  };
}

export function isOpen(status: TransactionStatus): boolean {
  return status === 'ongoing' || status === 'prepare-commit' || status === 'prepare-abort';
}
