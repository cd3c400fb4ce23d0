import { isDiskError } from '@naru/runtime';
import type { PartitionLog } from '../partition-log.ts';
import { logSuffix, type Segment } from '../segment/segment.ts';
import { readBatches } from '../segment/segment-reader.ts';
import { watchSegment } from './segment-watch.ts';

/** The batches that a replica has on disk, starting at a given offset. */
export interface StoredBatches {
  readonly records: readonly Uint8Array[];
  /** The offset at which the next read continues. After corruption, the end of the segment. */
  readonly nextOffset: number;
  /** Why the batch at the offset cannot be read. */
  readonly corruption?: string;
}

/**
 * Reads batches for a comparison of replicas. Unlike `PartitionLog.read`, this function bypasses the in-memory cache,
 * and corruption does not take the replica offline. Returns no batches while the log is changing the segment. Throws
 * `DiskError` for errors that are not specific to the file.
 */
export async function readStoredBatches(
  log: PartitionLog,
  offset: number,
  maxBytes: number,
  upTo: number,
): Promise<StoredBatches> {
  const nothing: StoredBatches = { records: [], nextOffset: offset };
  const segment = log.segments.findLast(({ baseOffset }) => baseOffset <= offset);
  if (segment === undefined || offset >= Math.min(upTo, segment.nextOffset)) return nothing;
  const isCurrent = watchSegment(log, segment);
  if (!isCurrent()) return nothing;
  const corrupt = (reason: string): StoredBatches => {
    const corruption = `${segment.path(logSuffix)}: ${reason}`;
    return { records: [], nextOffset: Math.min(upTo, segment.nextOffset), corruption };
  };
  const read = async (): Promise<StoredBatches> => {
    const loss = await lossOf(segment);
    if (loss !== undefined) return corrupt(loss);
    const result = await readBatches(segment, offset, maxBytes, upTo, (at) => log.leaderEpochs.epochOf(at));
    return result.kind === 'damaged' ? corrupt(result.damage.reason) : result;
  };
  try {
    const stored = await segment.use(read);
    return isCurrent() ? stored : nothing;
  } catch (error) {
    if (!isCurrent()) return nothing;
    if (isDiskError(error, 'io')) return corrupt(error.message);
    throw error;
  }
}

/** An open descriptor still reads a file that was deleted, so the file is looked up by its name. */
async function lossOf(segment: Segment): Promise<string | undefined> {
  const { writtenBytes } = segment;
  const file = await segment.place.disk.stat(segment.path(logSuffix));
  if (file === undefined) return 'the file is missing';
  return file.size < writtenBytes ? `the file has ${file.size} bytes instead of ${writtenBytes}` : undefined;
}
