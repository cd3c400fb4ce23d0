import { apis, errorCodes } from '@naru/kafka-protocol';
import { initProducerIdRule } from '../../init-producer-id.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { fencedCode } from './transactions.ts';

/** Since this version, clients know PRODUCER_FENCED. */
const fencedVersion = 4;

/** InitProducerId 0–5. Without a transactional id it always returns a new producer id, as in Kafka. */
export function initProducerIdApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 5],
    needs: initProducerIdRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.initProducerId, options, async (request, version, caller) => {
    const { transactionalId, transactionTimeoutMs, producerId: id, producerEpoch: epoch } = request;
    // An empty id is not the same as a null id.
    if (transactionalId === '' || id < 0 !== epoch < 0) return { errorCode: errorCodes.INVALID_REQUEST };
    const current = id < 0 ? undefined : { id, epoch };
    const { errorCode, producerId, producerEpoch } = await deps.calls.initProducerId(
      { transactionalId: transactionalId ?? '', transactionTimeoutMs, current },
      caller,
      { acceptsExpired: true },
    );
    return { errorCode: fencedCode(errorCode, version >= fencedVersion), producerId, producerEpoch };
  });
}
