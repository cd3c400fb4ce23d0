import { errorCodes } from '@naru/kafka-protocol';
import { readBatchHeader } from '@naru/record';
import { peerMethods, type replication } from '@naru/rpc';
import { sleep, type Timers } from '@naru/runtime';
import { validateReplicatedBatches } from '../log/log-validator.ts';
import type { PeerChannels } from './peer-channels.ts';

/** Positions in a segment have 31 bits. */
const segmentBytesMax = 0x7fff_ffff;
const timeoutMs = 10_000;
const retryMs = 200;

export interface RangeSource {
  readonly peers: Pick<PeerChannels, 'call'>;
  readonly timers: Timers;
  readonly leader: number;
  readonly isWanted: () => boolean;
}

export interface FetchedRange {
  /** The offset at which the segment with these batches starts. */
  readonly firstOffset: number;
  readonly hasGaps: boolean;
}

/**
 * Passes the leader's batches of a range to `append`, and retries after transient errors. Returns undefined if the
 * leader does not have the range or it is no longer wanted.
 */
export async function fetchRange(
  { peers, timers, leader, isWanted }: RangeSource,
  range: replication.ReadRangeRequest,
  append: (batches: Uint8Array) => Promise<void>,
): Promise<FetchedRange | undefined> {
  let firstOffset: number | undefined;
  let hasGaps = false;
  for (let { offset } = range, bytes = 0; offset < range.endOffset; ) {
    if (!isWanted()) return undefined;
    const response = await peers
      .call(leader, peerMethods.readRange, { ...range, offset }, timeoutMs, isWanted)
      .catch(() => {});
    if (response?.errorCode !== errorCodes.NONE) {
      await sleep(timers, retryMs);
      continue;
    }
    const { records } = response;
    bytes += records.length;
    if (records.length === 0 || bytes > segmentBytesMax) return undefined;
    // A log can start inside a batch.
    if (firstOffset === undefined) offset = Math.min(offset, readBatchHeader(records).baseOffset);
    firstOffset ??= offset;
    const found = validateReplicatedBatches(records, { logEndOffset: offset, latestEpoch: -1, mayHaveGaps: true });
    if (found.kind !== 'valid') return undefined;
    await append(records);
    hasGaps ||= found.hasGaps;
    offset = found.nextOffset;
  }
  return firstOffset === undefined ? undefined : { firstOffset, hasGaps };
}
