import type { Check } from '../authorization/authorized-call.ts';
import type { GroupDependencies } from '../groups/group-dependencies.ts';
import { type CommitVariant, commitTransactionOffsets, commitTransactionOffsetsRule } from './commit-offsets.ts';
import { describeTransactions, describeTransactionsRule } from './describe-transactions.ts';
import { endTransaction, endTransactionRule, type TransactionProtocol } from './end-transaction.ts';
import { listTransactions, listTransactionsRule } from './list-transactions.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';
import { writeMarkers, writeMarkersRule } from './write-markers.ts';

/** The APIs for transactions of both protocols, as a part of `clientCalls`. */
export function transactionCalls(
  deps: TransactionDependencies,
  groups: GroupDependencies,
  check: Check,
  nowMs: () => number,
) {
  return {
    commitTransactionOffsets: check(commitTransactionOffsetsRule, (request, _, variant?: CommitVariant) =>
      commitTransactionOffsets({ groups, links: deps.links }, request, variant),
    ),
    endTransaction: check(endTransactionRule, (request, _, protocol?: TransactionProtocol) =>
      endTransaction(deps, request, protocol),
    ),
    listTransactions: check(listTransactionsRule, (request) => listTransactions(deps, request, nowMs())),
    describeTransactions: check(describeTransactionsRule, (request) => describeTransactions(deps, request)),
    writeMarkers: check(writeMarkersRule, (request) => {
      return writeMarkers({ markers: deps.markers, publisher: groups.coordinator.publisher }, request);
    }),
  };
}
