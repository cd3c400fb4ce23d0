import { apis } from '@naru/kafka-protocol';
import { unregisterBrokerRule } from '../../admin/unregister-broker.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

/** The request has no timeout, so the broker's default is used. */
const timeoutMs = 0;

/** UnregisterBroker 0. */
export function unregisterBrokerApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 0], needs: unregisterBrokerRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.unregisterBroker, options, async ({ brokerId }, _, caller) => {
    const { errorCode, errorMessage } = await deps.calls.unregisterBroker({ brokerId, timeoutMs }, caller);
    return { errorCode, errorMessage: orNull(errorMessage) };
  });
}
