import process from 'node:process';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { type Clock, type Heap, heapShares } from '@naru/runtime';
import { collectGarbage, stalledPeers } from '@naru/runtime/node';
import { MemoryLimit, readSystemFile } from './memory-limit.ts';
import { type MemoryUse, ProcessResident } from './process-resident.ts';

const mebibyte = 1_048_576;
/** An idle process may never collect its garbage, and would then keep warning or refusing without a reason. */
const ageMsMax = { filling: 300_000, tight: 30_000 };
/** A filling heap is also measured after each such growth, so that an estimate that is too low is corrected in time. */
const growthShare = 0.05;
/** No admitted state and no round of the backup takes the heap above this share. */
const exhaustedShare = 0.95;

export class ProcessHeap implements Heap {
  readonly limitBytes = oldGenerationLimit();
  readonly resident: ProcessResident;
  liveBytes = 0;
  readonly #clock: Clock;
  readonly #callbacks: (() => void)[] = [];
  #collectedMs = 0;
  #peakShare = 0;
  #mayAbortEarly = true;

  constructor(clock: Clock) {
    this.#clock = clock;
    const limit = new MemoryLimit();
    const source = {
      readLimit: () => limit.update(),
      measure: () => measure(limit.socketBytes),
      collect: () => this.#collect(),
      stalledPeers,
    };
    this.resident = new ProcessResident(source, clock);
  }

  onCollected(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Called after each full garbage collection. */
  collected(): void {
    this.liveBytes = oldGenerationBytes();
    this.#limitEarlyAbort();
    this.resident.collected();
    this.#collectedMs = this.#clock.monotonicMs();
    for (const callback of this.#callbacks) callback();
  }

  refresh(share: number): void {
    const ageMs = this.#clock.monotonicMs() - this.#collectedMs;
    if (share < heapShares.spare) this.#peakShare = 0;
    const isOld = ageMs >= ageMsMax[share < heapShares.tight ? 'filling' : 'tight'];
    if (share < heapShares.filling || !(isOld || share >= this.#peakShare + growthShare)) return;
    this.#peakShare = share;
    this.#collect();
  }

  /** From 80 % of the heap, V8 aborts after four collections in quick succession, but the budget uses that range. */
  #limitEarlyAbort(): void {
    const share = this.liveBytes / this.limitBytes;
    // Only a budget follows the collections. Without one, nothing frees the heap but a restart.
    const hasBudget = this.#callbacks.length > 0;
    const mayAbort = !hasBudget || share < heapShares.spare || share > exhaustedShare;
    if (mayAbort === this.#mayAbortEarly) return;
    this.#mayAbortEarly = mayAbort;
    setFlagsFromString(`--${mayAbort ? '' : 'no-'}detect-ineffective-gcs-near-heap-limit`);
  }

  #collect(): void {
    collectGarbage();
    this.collected();
  }
}

function oldGenerationBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
  return spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}

/** Uses V8's own count on other systems than Linux, and while the process has no free file descriptor. */
function measure(socketBytes: number): MemoryUse {
  const { external_memory: bufferBytes, total_physical_size: pagesBytes } = getHeapStatistics();
  const kibibytes = /^RssAnon:\s+(\d+)/m.exec(readSystemFile('/proc/self/status'))?.[1];
  const anonymousBytes = kibibytes === undefined ? pagesBytes + bufferBytes : 1_024 * Number(kibibytes);
  return { anonymousBytes, heapBytes: oldGenerationBytes(), bufferBytes, socketBytes };
}

/** V8 reports only the sum of both generations. The young one has three semi-spaces, by default of at most 64 MiB. */
function oldGenerationLimit(): number {
  const totalBytes = getHeapStatistics().heap_size_limit;
  const youngBytes = 3 * givenBytes('semi') || Math.min(3 * 64 * mebibyte, totalBytes / 4);
  return Math.min(givenBytes('old') || totalBytes - youngBytes, totalBytes);
}

function givenBytes(space: 'old' | 'semi'): number {
  const options = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('_', '-');
  const sizes = [...options.matchAll(new RegExp(`--max-${space}-space-size=(\\d+)`, 'g'))];
  return Number(sizes.at(-1)?.[1] ?? 0) * mebibyte;
}
