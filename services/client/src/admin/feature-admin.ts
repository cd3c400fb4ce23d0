import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import { toAnyBroker, toBroker, toController } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { isCount, mustBe } from '../usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { toError } from './conversions.ts';
import { checkFields } from './ignored-arguments.ts';

/** The versions of one of Kafka's APIs that a broker supports. */
export interface ApiVersionRange {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
}

/** The features that a broker supports (KIP-584), sorted by name. */
export interface FeatureMetadata {
  /** Increases with each change of a finalized level. Undefined if the broker does not know the levels. */
  readonly epoch: number | undefined;
  readonly features: readonly {
    readonly name: string;
    readonly minLevel: number;
    readonly maxLevel: number;
    /** The level that the cluster uses. 0 means that the feature is disabled. */
    readonly finalizedLevel: number;
  }[];
}

/** A new level for a feature. Level 0 disables the feature. */
export interface FeatureUpdate {
  readonly feature: string;
  readonly level: number;
  /** Default: `upgrade`. An unsafe downgrade may lose metadata. */
  readonly type?: 'upgrade' | 'safe-downgrade' | 'unsafe-downgrade' | undefined;
}

const upgradeTypes = { upgrade: 1, 'safe-downgrade': 2, 'unsafe-downgrade': 3 } as const;

/** Admin calls for the API versions and features of brokers. */
export class FeatureAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async describeApiVersions(brokerId: number, limit: TimeLimit): Promise<ApiVersionRange[]> {
    mustBe(isCount(brokerId), 'describeApiVersions takes the id of a broker: describeApiVersions(1)');
    return (await this.#apiVersions(brokerId, limit)).apiKeys.toSorted((a, b) => a.apiKey - b.apiKey);
  }

  async describe(brokerId: number | undefined, limit: TimeLimit): Promise<FeatureMetadata> {
    const { supportedFeatures, finalizedFeatures, finalizedFeaturesEpoch } = await this.#apiVersions(brokerId, limit);
    const features = supportedFeatures.map(({ name, minVersion, maxVersion }) => ({
      name,
      minLevel: minVersion,
      maxLevel: maxVersion,
      finalizedLevel: finalizedFeatures.find((one) => one.name === name)?.maxVersionLevel ?? 0,
    }));
    return {
      epoch: finalizedFeaturesEpoch < 0 ? undefined : finalizedFeaturesEpoch,
      features: features.sort((a, b) => (a.name < b.name ? -1 : 1)),
    };
  }

  async update(updates: readonly FeatureUpdate[], validateOnly: boolean, limit: TimeLimit): Promise<void> {
    const isValid = ({ feature, level, type = 'upgrade' }: FeatureUpdate): boolean =>
      typeof feature === 'string' && isCount(level) && Object.hasOwn(upgradeTypes, type);
    mustBe(
      Array.isArray(updates) && updates.every(isValid),
      "updateFeatures takes a list: updateFeatures([{ feature: 'group.version', level: 1 }])",
    );
    checkFields('updateFeatures', updates, ['feature', 'level', 'type']);
    const featureUpdates = updates.map(({ feature, level, type = 'upgrade' }: FeatureUpdate) => {
      return { feature, maxVersionLevel: level, allowDowngrade: type !== 'upgrade', upgradeType: upgradeTypes[type] };
    });
    const request = { featureUpdates, validateOnly, timeoutMs: limit.timeoutMs() };
    await this.#cluster.calls.sendKafka(toController, apis.updateFeatures, request, {
      deadlineMs: limit.deadlineMs(),
      // Version 0 has no such field, so the broker would make the change.
      versions: validateOnly ? { min: 1, feature: "the option 'validateOnly'" } : {},
      check: (response) => {
        const failed = [response, ...response.results].find(({ errorCode }) => errorCode !== errorCodes.NONE);
        return failed && toError(failed.errorCode, failed.errorMessage ?? '');
      },
    });
  }

  #apiVersions(
    brokerId: number | undefined,
    limit: TimeLimit,
  ): Promise<Decoded<typeof apis.apiVersions.response.fields>> {
    const target = brokerId === undefined ? toAnyBroker : toBroker(brokerId);
    return this.#cluster.calls.apiVersions(target, limit.deadlineMs());
  }
}
