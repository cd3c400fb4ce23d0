import { defineApi } from '../api.ts';
import { bool, int16, int32, int64, string, structs } from '../schema.ts';

export const apiVersions = defineApi({
  key: 18,
  name: 'ApiVersions',
  versions: '0-5',
  flexible: '3+',
  request: {
    clientSoftwareName: string({ versions: '3+', default: '' }),
    clientSoftwareVersion: string({ versions: '3+', default: '' }),
    /** Cluster id and node id that the client expects of the broker (KIP-1242); null and -1 if unknown. */
    clusterId: string({ versions: '5+', nullable: '5+', default: null }),
    nodeId: int32({ versions: '5+', default: -1 }),
  },
  response: {
    errorCode: int16(),
    apiKeys: structs({ apiKey: int16(), minVersion: int16(), maxVersion: int16() }),
    throttleTimeMs: int32({ versions: '1+', default: 0 }),
    // Versions below 4 must not contain a feature whose minimum is 0 (KAFKA-17011).
    supportedFeatures: structs(
      { name: string(), minVersion: int16(), maxVersion: int16() },
      { versions: '3+', tag: 0, default: [] },
    ),
    finalizedFeaturesEpoch: int64({ versions: '3+', tag: 1, default: -1 }),
    finalizedFeatures: structs(
      { name: string(), maxVersionLevel: int16(), minVersionLevel: int16() },
      { versions: '3+', tag: 2, default: [] },
    ),
    zkMigrationReady: bool({ versions: '3+', tag: 3, default: false }),
    /** Naru's own tag: by default, a share group starts at the earliest offset and reads only committed records. */
    hasSafeShareDefaults: bool({ versions: '3+', tag: 10_000, default: false }),
  },
});
