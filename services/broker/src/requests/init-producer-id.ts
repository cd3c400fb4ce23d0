import { apis, errorCodes, kafkaError } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { type ProducerIds, ProducerIdsUnavailableError } from '../metadata/producer-ids.ts';
import { theCluster } from './authorization/access.ts';
import { type Need, need } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { admitTransactionalId } from './limits/growth.ts';
import { smallCost } from './limits/request-costs.ts';
import { ofTransaction } from './response-source.ts';
import type { TransactionDependencies } from './transactions/transaction-dependencies.ts';

const none = -1;

const idempotent: Need = {
  oneOf: [...need('idempotent-write', 'cluster').oneOf, { operation: 'write', type: 'topic', isAny: true }],
  when: 'without a transactional id',
};
const transactional: Need = { ...need('write', 'transactional-id'), when: 'with a transactional id' };

export const initProducerIdApi = defineApi(brokerMethods.initProducerId, {
  cost: smallCost,
  source: (request) => (request.transactionalId === '' ? 'metadata' : ofTransaction(request)),
  rule: {
    needs: [idempotent, transactional],
    apply: (access, request, handle) => {
      const { transactionalId } = request;
      const refusal =
        transactionalId === ''
          ? access.refusal([idempotent], theCluster)
          : access.refusal([transactional], { 'transactional-id': transactionalId });
      return refusal === undefined ? handle(request) : refused(errorCodes[refusal.error], refusal.message);
    },
  },
  admit: admitTransactionalId,
  handle: ({ producerIds, transactions }, request, _, variant?: { acceptsExpired: boolean }) =>
    initProducerId(producerIds, transactions, request, variant),
  audit: 'none',
}).withKafka(apis.initProducerId, [0, 5], async (request, { call }) => {
  const { transactionalId, transactionTimeoutMs, producerId: id, producerEpoch: epoch } = request;
  // An empty id is not the same as a null id.
  if (transactionalId === '' || id < 0 !== epoch < 0) return { errorCode: errorCodes.INVALID_REQUEST };
  const current = id < 0 ? undefined : { id, epoch };
  const { errorCode, producerId, producerEpoch } = await call(
    { transactionalId: transactionalId ?? '', transactionTimeoutMs, current },
    { acceptsExpired: true },
  );
  return { errorCode, producerId, producerEpoch };
});

/**
 * InitProducerId. A request with a transactional id is handled by the transaction coordinator. For idempotent
 * producers, any broker returns a new id with epoch 0 (KIP-98). A producer that must restart its sequences increments
 * its epoch itself (KIP-360), and requests a new id only when its epochs are exhausted.
 *
 * - COORDINATOR_LOAD_IN_PROGRESS: no block of ids is available, and the client retries.
 */
async function initProducerId(
  ids: Pick<ProducerIds, 'next'>,
  { coordinator }: TransactionDependencies,
  { transactionalId, transactionTimeoutMs: timeoutMs, current: claim }: broker.InitProducerIdRequest,
  { acceptsExpired = false } = {},
): Promise<broker.InitProducerIdResponse> {
  if (transactionalId !== '') {
    const result = await coordinator.initProducer(transactionalId, { claim, timeoutMs, acceptsExpired });
    if ('error' in result) {
      const errorCode = errorCodes[result.error];
      return refused(errorCode, result.message ?? kafkaError(errorCode).message);
    }
    return { errorCode: errorCodes.NONE, errorMessage: '', producerId: result.id, producerEpoch: result.epoch };
  }
  try {
    return { errorCode: errorCodes.NONE, errorMessage: '', producerId: await ids.next(), producerEpoch: 0 };
  } catch (error) {
    if (!(error instanceof ProducerIdsUnavailableError)) throw error;
    return refused(errorCodes.COORDINATOR_LOAD_IN_PROGRESS, error.message);
  }
}

function refused(errorCode: number, errorMessage: string): broker.InitProducerIdResponse {
  return { errorCode, errorMessage, producerId: none, producerEpoch: none };
}
