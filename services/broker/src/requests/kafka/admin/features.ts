import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import { clusterRefusal } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { need } from '../../authorization/required-acls.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

/**
 * The supported features of Kafka, each with its only level: server-assigned groups (KIP-848), eligible leader replicas
 * (KIP-966), streams groups (KIP-1071) and one epoch per transaction (KIP-890). Clients treat a feature that is not
 * listed as unsupported.
 */
const levels: ReadonlyMap<string, number> = new Map([
  ['eligible.leader.replicas.version', 1],
  ['group.version', 1],
  ['streams.version', 1],
  ['transaction.version', 2],
]);

type Versions = ResponseOf<typeof apis.apiVersions>;

/** The fields of ApiVersions. */
export const features: Pick<Versions, 'supportedFeatures' | 'finalizedFeatures' | 'finalizedFeaturesEpoch'> = {
  supportedFeatures: [...levels].map(([name, level]) => ({ name, minVersion: level, maxVersion: level })),
  finalizedFeatures: [...levels].map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  finalizedFeaturesEpoch: 0,
};

/** Before this version, each feature had its own result. */
const oneOutcomeVersion = 2;
const alterCluster = [need('alter', 'cluster')];

/** UpdateFeatures 0–2: succeeds only if the requested level is the current one. */
export function updateFeaturesApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 2], needs: alterCluster, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.updateFeatures, options, ({ featureUpdates }, version, caller) => {
    const refusal = clusterRefusal(deps, alterCluster, caller);
    if (refusal !== undefined) return { ...errorFields(refusal), results: [] };
    const results = featureUpdates.map(({ feature, maxVersionLevel }) => {
      const errorMessage = featureError(feature, maxVersionLevel);
      const errorCode = errorMessage === null ? errorCodes.NONE : errorCodes.INVALID_UPDATE_VERSION;
      return { feature, errorCode, errorMessage };
    });
    if (version < oneOutcomeVersion) return { errorCode: errorCodes.NONE, results };
    const { errorCode, errorMessage } = results.find((one) => one.errorMessage !== null) ?? {
      errorCode: errorCodes.NONE,
      errorMessage: null,
    };
    return { errorCode, errorMessage };
  });
}

function featureError(feature: string, wanted: number): string | null {
  const level = levels.get(feature);
  if (level === undefined) return wanted < 1 ? null : `Feature ${feature} is not supported.`;
  return wanted === level ? null : `Feature ${feature} supports only level ${level}.`;
}
