import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import { clusterRefusal } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { need } from '../../authorization/required-acls.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

/** Kafka's features, each with its only level. Level 0 means that the feature is disabled. */
const levels: ReadonlyMap<string, number> = new Map([
  // Eligible leader replicas (KIP-966).
  ['eligible.leader.replicas.version', 1],
  // Server-assigned groups (KIP-848).
  ['group.version', 1],
  // Kafka's requests cannot change the members of the quorum (KIP-853).
  ['kraft.version', 0],
  // 4.4-IV2. Tools take the release of a cluster from this level, so it names the release whose APIs are advertised.
  ['metadata.version', 33],
  // Share groups (KIP-932) with dead letters (KIP-1191).
  ['share.version', 2],
  // Streams groups (KIP-1071).
  ['streams.version', 1],
  // One epoch per transaction (KIP-890).
  ['transaction.version', 2],
]);

type Features = Pick<
  ResponseOf<typeof apis.apiVersions>,
  'supportedFeatures' | 'finalizedFeatures' | 'finalizedFeaturesEpoch'
>;

/** Clients that send an earlier version of ApiVersions fail if a feature has level 0 (KAFKA-17011). */
const levelZeroVersion = 4;

/** The fields of ApiVersions. */
export function featuresFor(version: number): Features {
  const enabled = [...levels].filter(([, level]) => level > 0);
  const supported = version >= levelZeroVersion ? [...levels] : enabled;
  return {
    supportedFeatures: supported.map(([name, level]) => ({ name, minVersion: level, maxVersion: level })),
    finalizedFeatures: enabled.map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
    finalizedFeaturesEpoch: 0,
  };
}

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
  const level = levels.get(feature) ?? 0;
  if (level === 0) return wanted < 1 ? null : `Feature ${feature} is not supported.`;
  return wanted === level ? null : `Feature ${feature} supports only level ${level}.`;
}
