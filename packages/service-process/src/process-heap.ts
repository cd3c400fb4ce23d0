import process from 'node:process';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type Clock, type Heap, heapShares } from '@naru/runtime';

const mebibyte = 1_048_576;
/** An idle process may never collect its garbage, and would then keep warning or refusing without a reason. */
const ageMsMax = { filling: 300_000, tight: 30_000 };

export class ProcessHeap implements Heap {
  readonly limitBytes = oldGenerationLimit();
  liveBytes = 0;
  readonly #clock: Clock;
  readonly #callbacks: (() => void)[] = [];
  #collectedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onCollected(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Called after each full garbage collection. */
  collected(): void {
    const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
    this.liveBytes = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
    this.#collectedMs = this.#clock.monotonicMs();
    for (const callback of this.#callbacks) callback();
  }

  refresh(share: number): void {
    const ageMs = this.#clock.monotonicMs() - this.#collectedMs;
    if (share < heapShares.filling || ageMs < ageMsMax[share < heapShares.tight ? 'filling' : 'tight']) return;
    setFlagsFromString('--expose-gc');
    runInNewContext('gc()');
    this.collected();
  }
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
