import { apis } from '@naru/kafka-protocol';
import { findCoordinatorRule } from '../../find-coordinator.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

const findsManyVersion = 4;

/** FindCoordinator 0–6. */
export function findCoordinatorApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 6], needs: findCoordinatorRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.findCoordinator, options, async (request, version, caller) => {
    const { keyType } = request;
    const keys = version >= findsManyVersion ? [...request.coordinatorKeys] : [request.key];
    const { coordinators } = await deps.calls.findCoordinator({ keyType, keys }, caller, true);
    const found = coordinators.map(({ key, nodeId, host, port, errorCode, errorMessage }) => {
      return { key, nodeId, host, port, errorCode, errorMessage: orNull(errorMessage) };
    });
    if (version >= findsManyVersion) return { coordinators: found };
    const { key: _, ...one } = found[0] as (typeof found)[number];
    return one;
  });
}
