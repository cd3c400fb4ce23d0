import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { listOffsetsRule } from '../../list-offsets.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

type Request = RequestOf<typeof apis.listOffsets>;
type Response = ResponseOf<typeof apis.listOffsets>;

const earliest = -2;
const earliestLocal = -4;
const latestTiered = -5;
const earliestPendingUpload = -6;
const unknown = -1;
/** Since this version, OFFSET_NOT_AVAILABLE exists (KIP-207). */
const offsetNotAvailableVersion = 5;

/**
 * ListOffsets 1–11. There is no tiered storage: the earliest local offset equals the earliest offset, and no tiered
 * offsets exist.
 */
export function listOffsetsApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [1, 11], needs: listOffsetsRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.listOffsets, options, (request, version, caller) =>
    listOffsets(deps, request, version, caller),
  );
}

async function listOffsets(
  deps: KafkaDependencies,
  request: Request,
  version: number,
  caller: KafkaCaller,
): Promise<Response> {
  const requested: broker.PartitionTimestamp[] = request.topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ timestamp }) => !isTiered(timestamp))
      .map(({ partitionIndex, currentLeaderEpoch, timestamp }) => ({
        topic: name,
        partition: partitionIndex,
        currentLeaderEpoch,
        timestamp: timestamp === earliestLocal ? earliest : timestamp,
      })),
  );
  const found = await deps.calls.listOffsets({ isolationLevel: request.isolationLevel, partitions: requested }, caller);
  let next = 0;
  return {
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, timestamp }) => {
        if (isTiered(timestamp)) return { partitionIndex, errorCode: tieredCode(timestamp), offset: unknown };
        const { errorCode, offset, timestamp: at, leaderEpoch } = found.partitions[next++] as broker.PartitionOffset;
        return { partitionIndex, errorCode: codeFor(version, errorCode), timestamp: at, offset, leaderEpoch };
      }),
    })),
  };
}

/** Older versions do not know OFFSET_NOT_AVAILABLE; LEADER_NOT_AVAILABLE makes the client retry as well. */
function codeFor(version: number, errorCode: number): number {
  const isUnknown = version < offsetNotAvailableVersion && errorCode === errorCodes.OFFSET_NOT_AVAILABLE;
  return isUnknown ? errorCodes.LEADER_NOT_AVAILABLE : errorCode;
}

function isTiered(timestamp: number): boolean {
  return timestamp <= latestTiered;
}

function tieredCode(timestamp: number): number {
  return timestamp < earliestPendingUpload ? errorCodes.INVALID_REQUEST : errorCodes.NONE;
}
