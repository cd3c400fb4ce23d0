import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { isDiskError } from '@naru/runtime';
import { isCompacted } from '../../log/log-config.ts';
import { StorageError } from '../../log/log-errors.ts';
import { readStoredBatches } from '../../log/scrub/stored-batches.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { ReplicaLookup } from '../../replication/replica-lookup.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { ofBroker } from '../response-source.ts';

/** Maximum size of the batches in one response. A single batch may be larger. */
const readReplicaBytesMax = 1_048_576;

export const readReplicaApi = defineApi(brokerMethods.readReplica, {
  cost: readReplicaBytesMax,
  source: ofBroker,
  // Read permission on the topic is not sufficient, because the request reads from the disks of followers and no
  // consumer quota applies to it.
  rule: wholeRequest(
    [need('read', 'topic'), need('describe', 'cluster')],
    ({ topic }) => ({ topic, ...theCluster }),
    (refusal) => ({ ...noBatches, ...errorFields(refusal) }),
  ),
  handle: ({ logs }, request) => readReplica(logs.replicas, request),
  audit: 'none',
});

const noBatches: broker.ReadReplicaResponse = {
  errorCode: errorCodes.NONE,
  errorMessage: '',
  logStartOffset: -1,
  highWatermark: -1,
  isCompacted: false,
  records: new Uint8Array(),
  nextOffset: -1,
  corruption: '',
};

/** ReadReplica: committed batches from the disk of this broker's replica, whether it leads or follows. */
async function readReplica(
  replicas: ReplicaLookup,
  request: broker.ReadReplicaRequest,
): Promise<broker.ReadReplicaResponse> {
  const found = replicas.find(request.topic, '', request.partition);
  if (found.kind !== 'partition') {
    return { ...noBatches, errorCode: codeOf[found.kind], errorMessage: 'The broker has no such replica.' };
  }
  const { log, highWatermark } = found.partition;
  const { logStartOffset, damage } = log;
  if (damage !== undefined) return storageError(`The log is damaged and is awaiting repair: ${damage.reason}.`);
  const offset = Math.max(request.offset, logStartOffset);
  const maxBytes = Math.max(1, Math.min(request.maxBytes, readReplicaBytesMax));
  try {
    const { records, nextOffset, corruption = '' } = await readStoredBatches(log, offset, maxBytes, highWatermark);
    return {
      ...noBatches,
      logStartOffset,
      highWatermark,
      // The policy may have been changed after a compaction.
      isCompacted: isCompacted(log.config) || log.segments.some((segment) => segment.mayHaveGaps),
      records: Buffer.concat(records),
      nextOffset,
      corruption,
    };
  } catch (error) {
    if (!isDiskError(error) && !(error instanceof StorageError)) throw error;
    return storageError(error.message);
  }
}

function storageError(errorMessage: string): broker.ReadReplicaResponse {
  return { ...noBatches, errorCode: codeOf['storage-failed'], errorMessage };
}
