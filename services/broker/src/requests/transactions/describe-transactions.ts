import { apis, errorCodes } from '@naru/kafka-protocol';
import { transactionMethods, type transactions } from '@naru/rpc';
import { withTopics } from '../../transactions/core/transaction.ts';
import { Access } from '../authorization/access.ts';
import { eachItem, errorFields } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { noError, wireError } from '../groups/group-dependencies.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofTransactions } from '../response-source.ts';
import { isOpen, stateNames } from './list-transactions.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';

export const describeTransactionsApi = defineApi(transactionMethods.describeTransactions, {
  cost: largeCost,
  source: ofTransactions,
  limitsRepeats: true,
  rule: eachItem([need('describe', 'transactional-id')], {
    of: ['transactionalIds', 'transactions'],
    resources: (transactionalId) => ({ 'transactional-id': transactionalId }),
    refused: (transactionalId, refusal) => ({ ...errorFields(refusal), ...nothingOf(transactionalId) }),
  }),
  handle: async ({ transactions, authorizer, scheduler }, { transactionalIds }, caller) => {
    const access = new Access(authorizer, caller);
    return { transactions: await scheduler.collect(transactionalIds, (id) => describe(transactions, id, access)) };
  },
  audit: 'none',
}).withKafka(apis.describeTransactions, [0, 0], async ({ transactionalIds }, { call }) => {
  const { transactions } = await call({ transactionalIds: [...transactionalIds] });
  return {
    transactionStates: transactions.map((described) => ({
      errorCode:
        described.transactionalId === '' && described.errorCode === errorCodes.TRANSACTIONAL_ID_NOT_FOUND
          ? errorCodes.INVALID_REQUEST
          : described.errorCode,
      transactionalId: described.transactionalId,
      transactionState: described.state,
      transactionTimeoutMs: described.timeoutMs,
      transactionStartTimeMs: described.producer ? described.lastStartedMs : 0,
      producerId: described.producer?.id ?? 0,
      producerEpoch: described.producer?.epoch ?? 0,
      topics: described.topics,
    })),
  };
});

/**
 * DescribeTransactions: `topics` lists all partitions that wait for a marker, including a marker of the previous
 * transaction. Tools consider any other open transaction to be hanging, and operators abort it. Topics that the client
 * may not describe are omitted.
 */
function describe(
  { coordinator }: TransactionDependencies,
  transactionalId: string,
  access: Access,
): transactions.DescribedTransaction {
  const found = coordinator.describe(transactionalId);
  if ('error' in found) return { ...wireError(found.error), ...nothingOf(transactionalId) };
  const { status, timeoutMs, startedMs, producer, ending, previous, protocol } = found;
  const topics = withTopics(found.topics, ending?.topics ?? []) ?? found.topics;
  return {
    ...noError,
    transactionalId,
    state: stateNames[status],
    timeoutMs,
    startedMs: isOpen(status) ? startedMs : -1,
    lastStartedMs: startedMs,
    producer,
    decided: protocol === 2 && status !== 'empty' ? previous : undefined,
    topics: topics
      .filter(({ name }) => access.allows('describe', 'topic', name))
      .map(({ name, partitions }) => ({ topic: name, partitions: [...partitions] })),
  };
}

function nothingOf(transactionalId: string) {
  return {
    transactionalId,
    state: '',
    timeoutMs: 0,
    startedMs: -1,
    lastStartedMs: -1,
    producer: undefined,
    topics: [],
  };
}
