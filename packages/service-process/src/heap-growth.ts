import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { bufferBytes, type Heap, limitFreeBytes, type Timer, type Timers } from '@naru/runtime';
import { limitThreadMemory } from '@naru/runtime/node';
import type { ProcessHeap } from './process-heap.ts';

const intervalMs = 5_000;
const smallHeapBytesMax = 80 * 1_048_576;
const freeBufferBytesMax = 96 * 1_048_576;

/** Fits the pools of buffers and threads to the limit of the memory, now and after each change. */
export function fitPools(heap: ProcessHeap): void {
  const fit = (): void => {
    sizeBufferPool(heap);
    limitThreadMemory(bufferBytes(heap, 'threads', Number.POSITIVE_INFINITY));
  };
  fit();
  heap.resident.onLimitChanged(fit);
}

/**
 * Lets the pool of buffers follow the memory of the node. The bytes in flight on a busy broker vary by tens of MiB. A
 * smaller pool drops and allocates them every second, and V8 responds to those allocations with full collections.
 */
function sizeBufferPool(heap: Heap): void {
  limitFreeBytes(Math.min(bufferBytes(heap, 'pool', freeBufferBytesMax), getHeapStatistics().heap_size_limit / 8));
}

/**
 * Limits the garbage that V8 accumulates between full collections, which by default is three times the live heap and
 * stays resident. V8 accepts the limit only as a percentage. The percentage that suits a large heap would make a busy
 * process with a small heap run a full collection every second. Node does not accept this option in NODE_OPTIONS.
 */
export function limitHeapGrowth(timers: Timers): Timer {
  let timer: Timer | undefined;
  let percent = 0;
  const adjust = (): void => {
    const wanted = getHeapStatistics().used_heap_size < smallHeapBytesMax ? 100 : 25;
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`);
    percent = wanted;
    timer = timers.after(intervalMs, adjust);
  };
  adjust();
  return { cancel: () => timer?.cancel() };
}
