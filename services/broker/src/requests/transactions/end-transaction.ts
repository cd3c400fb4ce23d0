import type { transactions } from '@naru/rpc';
import { errorFields, type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { noError, wireError } from '../groups/group-dependencies.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';

export const endTransactionRule: Rule<transactions.EndTransactionRequest, transactions.EndTransactionResponse> =
  wholeRequest(
    [need('write', 'transactional-id')],
    ({ transactionalId }) => ({ 'transactional-id': transactionalId }),
    (refusal) => ({ ...errorFields(refusal), next: undefined }),
  );

/**
 * The transaction protocol of a client (KIP-890). Protocol 1 keeps the producer epoch across transactions, so the
 * coordinator recognizes a delayed request by the time at which its connection was accepted.
 */
export type TransactionProtocol = { readonly version: 1; readonly connectedMs: number } | { readonly version: 2 };

/**
 * EndTxn: responds when the decision is replicated. The markers follow. `ofKafka` is undefined for gRPC, whose clients
 * expect PRODUCER_FENCED when they commit a transaction that has timed out.
 */
export async function endTransaction(
  { coordinator }: TransactionDependencies,
  { transactionalId, producer, committed }: transactions.EndTransactionRequest,
  ofKafka?: TransactionProtocol,
): Promise<transactions.EndTransactionResponse> {
  if (transactionalId === '' || producer === undefined) return { ...wireError('INVALID_REQUEST'), next: undefined };
  const protocol = ofKafka ?? { version: 2 };
  const request = { producer, isCommit: committed, protocol: protocol.version };
  const sender = protocol.version === 1 ? { producer, connectedMs: protocol.connectedMs } : undefined;
  const result = await coordinator.endTransaction(transactionalId, request, sender);
  if (!('error' in result)) return { ...noError, next: result };
  return {
    ...wireError(result.isAborted && ofKafka === undefined ? 'PRODUCER_FENCED' : result.error),
    next: undefined,
  };
}
