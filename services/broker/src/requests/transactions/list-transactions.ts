import { apis } from '@naru/kafka-protocol';
import { transactionMethods, type transactions } from '@naru/rpc';
import { topicPattern as linearPattern } from '../../groups/server-assigned/topic-pattern.ts';
import type { Transaction, TransactionStatus } from '../../transactions/core/transaction.ts';
import type { Access } from '../authorization/access.ts';
import { mapAwaitable } from '../authorization/acl-rule.ts';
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
  // Omits the transactions that the client may not describe.
  rule: {
    needs,
    apply: (access: Access, request, handle) =>
      mapAwaitable(handle(request), (response) => ({
        ...response,
        transactions: response.transactions.filter(({ transactionalId }) =>
          access.meets(needs, { 'transactional-id': transactionalId }),
        ),
      })),
  },
  handle: ({ admin, transactions }, request, _, isKafka?: boolean) =>
    listTransactions(transactions, request, admin.clock.wallMs(), isKafka),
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
    transactionStates: transactions.map(({ state, ...listed }) => ({ ...listed, transactionState: state })),
  };
});

/** ListTransactions: the transactions that this broker coordinates. */
function listTransactions(
  { coordinator }: TransactionDependencies,
  { states, producerIds, durationMs, pattern }: transactions.ListTransactionsRequest,
  nowMs: number,
  isKafka = false,
): transactions.ListTransactionsResponse {
  const unknownStates = states.filter((state) => !knownStates.has(state));
  if (coordinator.isLoading) return { ...wireError('COORDINATOR_LOAD_IN_PROGRESS'), unknownStates, transactions: [] };
  const isNamed = pattern === '' ? () => true : linearPattern(pattern);
  if (isNamed === undefined) return { ...wireError('INVALID_REGULAR_EXPRESSION'), unknownStates, transactions: [] };
  const [wantedStates, wantedIds] = [new Set(states), new Set(producerIds)];
  const isWanted = ({ status, producer, startedMs }: Transaction): boolean => {
    if (states.length > 0 && !wantedStates.has(stateNames[status])) return false;
    if (producerIds.length > 0 && !wantedIds.has(producer.id)) return false;
    // The SDK promises only open transactions for a duration, whereas Kafka compares the last start of all.
    return durationMs <= 0 || ((isKafka || isOpen(status)) && nowMs - startedMs >= durationMs);
  };
  const all = coordinator.list();
  return {
    ...noError,
    unknownStates,
    transactions: all
      .filter(([transactionalId, transaction]) => isWanted(transaction) && isNamed(transactionalId))
      .map(([transactionalId, { producer, status }]) => ({
        transactionalId,
        producerId: producer.id,
        state: stateNames[status],
      })),
  };
}

export function isOpen(status: TransactionStatus): boolean {
  return status === 'ongoing' || status === 'prepare-commit' || status === 'prepare-abort';
}
