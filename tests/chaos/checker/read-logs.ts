import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BatchView, batchesOf, decodeRecords, validateBatch } from '@naru/record';
import { decodeRecords as decodeStateRecords } from '../../../services/broker/src/log/state/state-format.ts';
import { recordKey } from '../workload/history.ts';
import { decodeValue } from '../workload/value.ts';
import type { ReplicaLog, StoredBatch } from './check-logs.ts';

const batchBytesMax = 256 * 1_048_576;

/** Decodes the stored logs of a topic's partitions. No broker may be running. */
export function readReplicaLogs(runDirectory: string, brokers: readonly string[], topic: string): ReplicaLog[] {
  const directories = brokers.flatMap((broker) =>
    readdirSync(join(runDirectory, broker))
      .filter((name) => /^data(-\d+)?$/.test(name))
      .map((name) => [broker, join(runDirectory, broker, name)] as const),
  );
  return directories.flatMap(([broker, data]) => {
    return readdirSync(data)
      .filter((name) => name.startsWith(`${topic}-`) && /^\d+$/.test(name.slice(topic.length + 1)))
      .map((partition) => readReplica(broker, partition, join(data, partition)));
  });
}

function readReplica(broker: string, partition: string, directory: string): ReplicaLog {
  const batches: StoredBatch[] = [];
  let trailingBytes = 0;
  for (const name of readdirSync(directory)
    .filter((file) => /^\d{20}\.log$/.test(file))
    .sort()) {
    const bytes = readFileSync(join(directory, name));
    let end = 0;
    for (const batch of wholeBatches(bytes)) {
      batches.push(stored(batch));
      end = batch.position + batch.bytes.length;
    }
    trailingBytes += bytes.length - end;
  }
  return { broker, partition, batches, epochs: readEpochs(join(directory, 'log-state')), trailingBytes };
}

/** The batches up to the first invalid length. */
function* wholeBatches(bytes: Uint8Array): Generator<BatchView> {
  try {
    yield* batchesOf(bytes);
  } catch {
    // The rest counts as trailing bytes.
  }
}

function stored({ header, bytes }: BatchView): StoredBatch {
  const validation = validateBatch(bytes, 0, { maxBatchBytes: batchBytesMax, source: 'log' });
  return {
    baseOffset: header.baseOffset,
    lastOffset: header.lastOffset,
    leaderEpoch: header.partitionLeaderEpoch,
    isCrcValid: validation.kind === 'valid',
    digest: createHash('sha1').update(bytes).digest('hex'),
    records: validation.kind === 'valid' ? recordsIn(bytes) : [],
  };
}

/** The records by the identities in their values. */
function recordsIn(bytes: Uint8Array): string[] {
  return [...decodeRecords(bytes)].map(({ value }) => recordKey(decodeValue(value) ?? { producer: -1, sequence: -1 }));
}

/** Each record of the state changes some epochs. Null removes an epoch. */
function readEpochs(path: string): ReplicaLog['epochs'] {
  if (!existsSync(path)) return undefined;
  const changes = decodeStateRecords(readFileSync(path)).records.map(({ change }) => change.epochs);
  const starts: Record<string, number | null> = Object.assign({}, ...changes);
  return Object.entries(starts).flatMap(([epoch, startOffset]) =>
    startOffset === null ? [] : { epoch: Number(epoch), startOffset },
  );
}
