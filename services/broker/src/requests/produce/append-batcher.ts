import { batchLayout, readInt64 } from '@naru/record';
import { joinBytes, releaseBytes, soon } from '@naru/runtime';
import type { Partition } from '../../replication/partition.ts';
import type { AppendOutcome } from '../../replication/partition-outcomes.ts';
import type { LaterWork } from '../../traffic/request-metrics.ts';

/** Maximum size of a combined write. A larger request is written without copying. */
const combinedBytesMax = 64 * 1024;

/**
 * Maximum bytes to append in one turn of the event loop, which is a few milliseconds of work. The rest of a large
 * request follows in later turns, so that other clients are served in between.
 */
const turnBytesMax = 8 * 1024 * 1024;
/** Small appends are slow too if each must open or create files. */
const turnMsMax = 20;

/** The validated batches of one request for one partition. */
export interface Append {
  readonly records: Uint8Array;
  readonly requiresAll: boolean;
  /** Called once. `work` is undefined when the records had to wait. */
  settle(outcome: AppendOutcome, partition: Partition, work?: LaterWork): void;
}

/**
 * Combines appends that arrive together, such as the pipelined requests of a client, so that small requests do not each
 * cost a write. While the journal pauses, appends with acks=all wait for its next round, so that they also share their
 * messages to the followers. The order of the appends is preserved.
 *
 * A combined write has the same results as separate writes, because it happens only if each of its requests would be
 * appended on its own. Otherwise nothing is written, and each request is separately appended, reported as a duplicate
 * or rejected. This happens in the following cases:
 *
 * - A batch is already in the log or is out of sequence (KIP-98). Checking the combined requests of a producer gives
 *   the same result as checking them one after another.
 * - Only some of the requests have acks=all. The others need no full ISR, and their write must not be deferred.
 * - The disk is full but may have room for the first requests. A failed write leaves no data in the log.
 */
export class AppendBatcher {
  readonly #nowMs: () => number;
  readonly #nextTurn: (run: () => void) => void;
  #queued = new Map<Partition, Append[]>();
  /** The appends that did not fit into this turn. */
  #rest = new Map<Partition, Append[]>();
  #isDue = false;

  constructor(nowMs: () => number, nextTurn: (run: () => void) => void) {
    this.#nowMs = nowMs;
    this.#nextTurn = nextTurn;
  }

  add(partition: Partition, append: Append): void {
    const earlier = this.#rest.get(partition);
    if (earlier !== undefined) {
      earlier.push(append);
      return;
    }
    if (!this.#isDue && !(append.requiresAll && partition.log.gather(append.records.length, this.#run))) {
      this.#isDue = true;
      soon(this.#run);
    }
    const appends = this.#queued.get(partition);
    if (appends === undefined) this.#queued.set(partition, [append]);
    else appends.push(append);
  }

  readonly #run = (): void => {
    const queued = this.#queued;
    this.#isDue = false;
    if (queued.size === 0) return;
    this.#queued = new Map();
    this.#append(queued);
  };

  readonly #runRest = (): void => {
    const rest = this.#rest;
    this.#rest = new Map();
    this.#append(rest);
  };

  #append(queued: Map<Partition, Append[]>): void {
    const stopwatch = new Stopwatch(this.#nowMs);
    const endMs = stopwatch.lastMs + turnMsMax;
    let bytes = 0;
    for (const [partition, appends] of queued) {
      if (bytes >= turnBytesMax || stopwatch.lastMs >= endMs) {
        this.#postpone(partition, appends);
        continue;
      }
      const bytesMax = Math.min(combinedBytesMax, partition.log.config['segment.bytes']);
      for (const run of runsOf(appends, bytesMax)) appendRun(partition, run, stopwatch);
      for (const { records } of appends) bytes += records.length;
    }
  }

  #postpone(partition: Partition, appends: readonly Append[]): void {
    if (this.#rest.size === 0) this.#nextTurn(this.#runRest);
    // A response that was sent in the meantime may have admitted further requests. They must not overtake these
    // appends.
    const later = this.#queued.get(partition) ?? [];
    this.#queued.delete(partition);
    this.#rest.set(partition, [...appends, ...later]);
  }
}

/** Splits the appends into runs that fit into one write. The log checks the batches of one producer at a time. */
function runsOf(appends: readonly Append[], bytesMax: number): Append[][] {
  const runs: Append[][] = [];
  let bytes = 0;
  let lastProducerId: number | undefined;
  for (const append of appends) {
    const producerId = readInt64(append.records, batchLayout.producerId);
    bytes += append.records.length;
    if (producerId === lastProducerId && bytes <= bytesMax) runs.at(-1)?.push(append);
    else {
      runs.push([append]);
      bytes = append.records.length;
    }
    lastProducerId = producerId;
  }
  return runs;
}

/** Measures the time that appends take. */
class Stopwatch {
  /** The end of the last append, or the start of the first one. */
  lastMs: number;
  readonly #nowMs: () => number;
  readonly #sinceMs: number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#sinceMs = nowMs();
    this.lastMs = this.#sinceMs;
  }

  /** The work for each of `count` requests since the previous append. */
  stop(count: number): LaterWork {
    const startedMs = this.lastMs;
    this.lastMs = this.#nowMs();
    return { fromMs: this.#sinceMs, endMs: this.lastMs, busyMs: (this.lastMs - startedMs) / count };
  }
}

function appendRun(partition: Partition, run: readonly Append[], stopwatch: Stopwatch): void {
  if (run.length > 1) {
    const records = joinBytes(run.map((append) => append.records));
    const isAppended = appendTogether(partition, run, records, stopwatch);
    releaseBytes(records);
    if (isAppended) return;
  }
  for (const append of run) {
    const outcome = partition.append(append.records, append.requiresAll);
    append.settle(outcome, partition, stopwatch.stop(1));
  }
}

/** Returns false if nothing was appended and no request was settled. */
function appendTogether(
  partition: Partition,
  run: readonly Append[],
  records: Uint8Array,
  stopwatch: Stopwatch,
): boolean {
  if (partition.log.producers.check(records).kind !== 'new') return false;
  const requiresAll = run.some((append) => append.requiresAll);
  if (requiresAll && !run.every((append) => append.requiresAll)) return false;
  const outcome = partition.append(records, requiresAll);
  if (outcome.kind !== 'appended') return false;
  const work = stopwatch.stop(run.length);
  let at = 0;
  let { baseOffset } = outcome;
  for (const append of run) {
    at += append.records.length;
    const endOffset = at < records.length ? readInt64(records, at) : outcome.endOffset;
    append.settle({ ...outcome, baseOffset, endOffset }, partition, work);
    baseOffset = endOffset;
  }
  return true;
}
