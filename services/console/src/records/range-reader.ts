import { type Consumer, type ConsumerRecord, RecordDeserializationError } from '@naru/client';
import type { Clock, Timers } from '@naru/runtime';

/** The offsets of a partition from `from` (inclusive) to `to` (exclusive). */
export interface OffsetRange {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

const mebibyte = 1_048_576;

/**
 * The console runs in a broker's process. These limits keep one poll to a few tens of milliseconds; a larger batch is
 * shown as unreadable.
 */
const pollLimits = { batchBytes: 16 * mebibyte, pollBytes: 2 * mebibyte };

/** The time and memory that one request may use. */
export class Budget {
  readonly #clock: Clock;
  readonly #endMs: number;
  #bytes: number;
  /** A record keeps its whole decompressed batch in memory, and records outside a range are decompressed as well. */
  #decompressedBytes: number;
  #takenBytes = 0;
  #records = 0;

  constructor(clock: Clock, limits: { readonly timeMs: number; readonly bytes: number }) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + limits.timeMs;
    this.#bytes = limits.bytes;
    this.#decompressedBytes = 2 * limits.bytes;
  }

  get remainingMs(): number {
    return Math.max(0, this.#endMs - this.#clock.monotonicMs());
  }

  get isSpent(): boolean {
    return this.#bytes <= 0 || this.#decompressedBytes <= 0 || this.remainingMs === 0;
  }

  /** The number of records of the average size so far that fit in half of the remaining budget. */
  get recordsLeft(): number {
    return Math.floor((this.#bytes / 2) * (Math.max(1, this.#records) / Math.max(1, this.#takenBytes)));
  }

  takeDecompressed(bytes: number): void {
    this.#decompressedBytes -= bytes;
  }

  take({ key, value }: ConsumerRecord): void {
    // Even an empty record has some overhead.
    const bytes = 64 + (key?.length ?? 0) + (value?.length ?? 0);
    this.#bytes -= bytes;
    this.#takenBytes += bytes;
    this.#records++;
  }
}

export interface ReadOptions {
  readonly topic: string;
  readonly budget: Budget;
  readonly timers: Timers;
  readonly signal: AbortSignal;
  readonly onRecord: (record: ConsumerRecord) => void;
  readonly onUnreadable: (error: RecordDeserializationError) => void;
}

const pollMs = 250;

/**
 * Reads each range in offset order. Returns how far each partition was read, which is the end of its range unless the
 * budget was exhausted. Offsets without a record (compaction, transactions) are skipped.
 */
export async function readRanges(
  consumer: Consumer,
  ranges: readonly OffsetRange[],
  options: ReadOptions,
): Promise<ReadonlyMap<number, number>> {
  const { topic, budget, signal, onRecord } = options;
  const reached = new Map(ranges.map(({ partition, from }) => [partition, from]));
  const open = new Map(ranges.filter(({ from, to }) => from < to).map((range) => [range.partition, range]));
  consumer.assign([...open.keys()].map((partition) => ({ topic, partition })));
  // Partitions from the consumer's previous assignment may still be paused.
  consumer.resume();
  for (const { partition, from } of open.values()) consumer.seek({ topic, partition }, from);
  while (open.size > 0 && !budget.isSpent) {
    const records = await pollReadable(consumer, Math.min(pollMs, budget.remainingMs), options);
    for (const record of records) {
      const range = open.get(record.partition);
      if (range === undefined || record.offset >= range.to) continue;
      budget.take(record);
      onRecord(record);
    }
    for (const { partition, to } of [...open.values()]) {
      const position = Number(await consumer.position({ topic, partition }, { signal }));
      reached.set(partition, Math.min(position, to));
      if (position < to) continue;
      open.delete(partition);
      consumer.pause([{ topic, partition }]);
    }
  }
  return reached;
}

/** Polls in a new turn of the event loop, within the budget. Continues after a record that cannot be decoded. */
export async function pollReadable(
  consumer: Consumer,
  timeoutMs: number,
  { budget, timers, signal, onUnreadable }: Omit<ReadOptions, 'topic' | 'onRecord'>,
): Promise<ConsumerRecord[]> {
  // The previous poll may have run while the network was being read. One turn would then end before the next read.
  await new Promise<void>((resolve) => timers.nextTurn(() => timers.nextTurn(resolve)));
  const decodeLimits = { ...pollLimits, onDecompressed: (bytes: number) => budget.takeDecompressed(bytes) };
  try {
    return await consumer.poll(timeoutMs, { signal, decodeLimits });
  } catch (error) {
    if (!(error instanceof RecordDeserializationError)) throw error;
    onUnreadable(error);
    consumer.seek(error as { topic: string; partition: number }, error.offset + 1n);
    return [];
  }
}
