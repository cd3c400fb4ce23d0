import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { type Awaitable, mapAwaitable } from '../authorization/acl-rule.ts';
import { nothing } from '../authorization/required-acls.ts';
import { featuresFor } from './admin/features.ts';
import { type KafkaApi, simpleApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { delayHandshake } from './metadata/redirection.ts';
import { unexpected } from './unexpected-error.ts';

/** Allowed characters of software names and versions (KIP-511). */
const softwareName = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
const softwareVersion = 3;

export const apiVersionsKey = apis.apiVersions.key;

type Request = RequestOf<typeof apis.apiVersions>;
type Response = ResponseOf<typeof apis.apiVersions>;

/**
 * ApiVersions 0–5: returns the versions in the registry, and features. `served` is called per request, as the registry
 * is incomplete when this API is created.
 */
export function apiVersionsApi(deps: KafkaDependencies, served: () => Iterable<KafkaApi>): KafkaApi {
  const options = { versions: [0, 5], needs: nothing, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.apiVersions, options, (request, version): Awaitable<Response> => {
    const errorCode = version < softwareVersion ? errorCodes.NONE : errorOf(deps, request);
    if (errorCode !== errorCodes.NONE) return { errorCode, apiKeys: [] };
    const response = {
      errorCode,
      apiKeys: apiKeysOf(served()),
      ...featuresFor(version),
      hasSafeShareDefaults: true,
    };
    return mapAwaitable(delayHandshake(deps, request.clientSoftwareName), () => response);
  });
}

/**
 * Validates the request. A client that expects another broker has an outdated address, for example an address that was
 * reassigned, and should bootstrap again (KIP-1242).
 */
function errorOf(deps: KafkaDependencies, request: Request): number {
  const { clientSoftwareName, clientSoftwareVersion, clusterId, nodeId } = request;
  const isNamed = softwareName.test(clientSoftwareName) && softwareName.test(clientSoftwareVersion);
  const isMeant = clusterId !== null;
  if (!isNamed || isMeant !== nodeId >= 0) return errorCodes.INVALID_REQUEST;
  if (!isMeant) return errorCodes.NONE;
  const isThisOne = clusterId === deps.admin.publisher.image.clusterId && nodeId === deps.groups.brokerId;
  return isThisOne ? errorCodes.NONE : errorCodes.REBOOTSTRAP_REQUIRED;
}

/**
 * The response to an unknown version of ApiVersions, encoded as version 0. The client retries with a version that the
 * response lists.
 */
export function unsupportedApiVersions(served: Iterable<KafkaApi>): Response {
  return { errorCode: errorCodes.UNSUPPORTED_VERSION, apiKeys: apiKeysOf(served) };
}

function apiKeysOf(served: Iterable<KafkaApi>): Response['apiKeys'] {
  return [...served].map(({ api, versions }) => ({
    apiKey: api.key,
    minVersion: versions.min,
    maxVersion: versions.max,
  }));
}
