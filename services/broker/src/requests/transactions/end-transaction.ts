import { apis } from '@naru/kafka-protocol';
import { transactionMethods, type transactions } from '@naru/rpc';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { noError, wireError } from '../groups/group-dependencies.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofTransaction } from '../response-source.ts';
import { closing } from './kafka-errors.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';

/** Since this version of EndTxn, each transaction has an epoch of its own (KIP-890). */
const secondProtocolVersion = 5;

export const endTransactionApi = defineApi(transactionMethods.endTransaction, {
  cost: smallCost,
  source: ofTransaction,
  rule: wholeRequest(
    [need('write', 'transactional-id')],
    ({ transactionalId }) => ({ 'transactional-id': transactionalId }),
    (refusal) => ({ ...errorFields(refusal), next: undefined }),
  ),
  handle: ({ transactions }, request, _, protocol?: TransactionProtocol) =>
    endTransaction(transactions, request, protocol),
  audit: 'none',
}).withKafka(
  apis.endTxn,
  [0, 5],
  async (request, { call, version, caller }) => {
    const { transactionalId, producerId: id, producerEpoch: epoch, committed } = request;
    const ended = await call(
      { transactionalId, producer: { id, epoch }, committed },
      version < secondProtocolVersion ? { version: 1, connectedMs: caller.connectedMs ?? 0 } : { version: 2 },
    );
    return {
      errorCode: ended.errorCode,
      producerId: ended.next?.id,
      producerEpoch: ended.next?.epoch,
    };
  },
  { onError: closing },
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
async function endTransaction(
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
