import { type History, recordKey } from '../workload/history.ts';
import { judgeFinalRead } from './check-history.ts';

/** The statistics of a run. */
export interface Figures {
  readonly acked: number;
  readonly unknown: number;
  readonly failed: number;
  /** Acknowledged records that are missing in the final read; undefined if that read did not complete. */
  readonly lost: number | undefined;
  /** Records that are at more than one offset. */
  readonly duplicated: number;
  /** Acknowledged records that follow a later record of the same producer in their partition. */
  readonly reordered: number;
  readonly torn: number;
  /**
   * Share of the intervals of 100 ms between the first and the last send in which at least one record was acknowledged.
   */
  readonly availability: number;
  /** Longest time during the fault in which a partition acknowledged nothing. */
  readonly longestGapMs: number;
}

const bucketMs = 100;

export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

/** `fault` is the time in which gaps are measured. Has no side effects. */
export function figuresOf(history: History, fault: Window): Figures {
  const acked = history.sends.filter((send) => send.outcome === 'acked');
  const { lost, duplicated, reordered } = judgeFinalRead(history);
  return {
    acked: acked.length,
    unknown: history.sends.filter((send) => send.outcome === 'unknown').length,
    failed: history.sends.filter((send) => send.outcome === 'failed').length,
    lost: lost.length,
    duplicated: new Set(duplicated.map(recordKey)).size,
    reordered: reordered.length,
    torn: [...history.polls, ...history.final].filter((read) => read.producer < 0).length,
    availability: availability(history),
    longestGapMs: longestGapMs(history, fault),
  };
}

function availability({ sends }: History): number {
  if (sends.length === 0) return 0;
  const from = sends.reduce((least, send) => Math.min(least, send.invokedMs), Number.POSITIVE_INFINITY);
  const to = sends.reduce((most, send) => Math.max(most, send.invokedMs), 0);
  const buckets = Math.max(1, Math.floor((to - from) / bucketMs));
  const acked = new Set<number>();
  for (const send of sends) {
    const bucket = Math.floor((send.endedMs - from) / bucketMs);
    if (send.outcome === 'acked' && bucket < buckets) acked.add(bucket);
  }
  return acked.size / buckets;
}

function longestGapMs(history: History, { fromMs, toMs }: Window): number {
  let longest = 0;
  const byPartition = Map.groupBy(
    history.sends.filter((send) => send.outcome === 'acked'),
    (send) => send.partition,
  );
  for (let partition = 0; partition < history.partitions; partition++) {
    let last = fromMs;
    const ends = (byPartition.get(partition) ?? []).map((send) => send.endedMs).sort((a, b) => a - b);
    for (const end of ends) {
      if (end < fromMs || end > toMs) continue;
      longest = Math.max(longest, end - last);
      last = end;
    }
    longest = Math.max(longest, toMs - last);
  }
  return longest;
}
