import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';
import { Distribution, Meter, type Metrics, tickMs } from '@naru/observability';
import type { Clock, Heap, Processor, Runtime } from '@naru/runtime';
import { ProcessHeap } from './process-heap.ts';
import { ProcessorMeter } from './processor-meter.ts';

/**
 * The interval at which event loop delay is sampled. Each sample wakes the process, even if it is idle. The interval is
 * not a multiple of the node's other ticks, because every sample would then measure their work.
 */
const delayIntervalMs = 470;

export interface ProcessLoad {
  /** Idle share of the event loop in the last minute, from 0 to 1. */
  readonly idleShare: () => number;
  /** The CPU time that the process has used, in milliseconds. */
  readonly cpuMs?: (() => number) | undefined;
  readonly processor?: Processor;
  readonly heap?: Heap;
  /** Tells a coordinator that it shares the process with a broker, whose budget of memory includes both. */
  readonly hasBroker?: boolean;
}

/** Repeats an action until the process exits. */
type Repeat = (intervalMs: number | (() => number), action: () => void) => void;

/**
 * Registers the metrics of this process under the names that Prometheus client libraries use, and periodically updates
 * the rates and percentiles of all metrics.
 */
export function measureProcess(
  metrics: Metrics,
  runtime: Runtime,
): ProcessLoad & { readonly heap: ProcessHeap; stop(): void } {
  const timers = new Set<{ cancel(): void }>();
  const repeat: Repeat = (intervalMs, action) => {
    const timer = runtime.timers.after(typeof intervalMs === 'number' ? intervalMs : intervalMs(), () => {
      timers.delete(timer);
      action();
      repeat(intervalMs, action);
    });
    timers.add(timer);
  };
  const heap = new ProcessHeap(runtime.clock);
  repeat(
    () => heap.resident.checkIntervalMs,
    () => heap.resident.check(),
  );
  registerMemory(metrics, heap);
  registerCpu(metrics, runtime);
  registerSystemCounts(metrics, runtime);
  const collections = observeCollections(metrics, heap);
  const idleShare = registerEventLoop(metrics, runtime.clock, repeat);
  repeat(tickMs, () => metrics.tick(runtime.clock.monotonicMs()));
  const processor = new ProcessorMeter(runtime, cpuMs);
  return {
    idleShare,
    cpuMs,
    processor,
    heap,
    stop: () => {
      processor.stop();
      collections.disconnect();
      for (const timer of timers) timer.cancel();
    },
  };
}

function registerMemory(metrics: Metrics, heap: Heap): void {
  const used = 'jvm_memory_used_bytes';
  const help = 'Memory of the process: the heap of V8, and buffers and other memory outside of it';
  let usage: Partial<NodeJS.MemoryUsage> = {};
  const memory = (): Partial<NodeJS.MemoryUsage> => {
    try {
      usage = process.memoryUsage();
    } catch {
      // Linux reports the resident memory in a file. If no file descriptor is available, the previous values are kept.
    }
    return usage;
  };
  metrics.gauge('process_resident_memory_bytes', 'Resident memory', () => memory().rss);
  metrics.gauge(used, help, () => memory().heapUsed, { area: 'heap' });
  metrics.gauge(used, help, () => memory().external, { area: 'nonheap' });
  metrics.gauge('jvm_memory_max_bytes', 'Limit of the heap', () => heap.limitBytes, { area: 'heap' });
  metrics.gauge('java.lang:type=Memory:HeapMemoryUsage_used', help, () => memory().heapUsed);
  metrics.gauge('java.lang:type=Memory:NonHeapMemoryUsage_used', help, () => memory().external);
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function registerCpu(metrics: Metrics, { clock }: Runtime): void {
  metrics.total('process_cpu_seconds_total', 'CPU time in user and kernel mode', () => cpuMs() / 1_000);
  const startedSeconds = clock.wallMs() / 1_000 - process.uptime();
  metrics.gauge('process_start_time_seconds', 'Process start time since the Unix epoch', () => startedSeconds);
}

/** Registers the process metrics that Linux provides. They are absent on other systems. */
function registerSystemCounts(metrics: Metrics, { disk }: Runtime): void {
  let openFiles: number | undefined;
  let openFilesMax: number | undefined;
  let threads: number | undefined;
  const countOf = (path: string): Promise<number | undefined> =>
    disk.list(path).then(
      ({ length }) => length,
      () => undefined,
    );
  const limit = async (): Promise<number | undefined> => {
    const limits = await disk.readFile('/proc/self/limits').catch(() => new Uint8Array(0));
    const [, soft] = /^Max open files\s+(\d+)/m.exec(Buffer.from(limits).toString()) ?? [];
    return soft === undefined ? undefined : Number(soft);
  };
  metrics.beforeScrape(async () => {
    openFiles = await countOf('/proc/self/fd');
    threads = await countOf('/proc/self/task');
    openFilesMax ??= await limit();
  });
  metrics.gauge('process_open_fds', 'Open files and connections', () => openFiles);
  metrics.gauge('process_max_fds', 'Maximum number of open files and connections', () => openFilesMax);
  metrics.gauge('jvm_threads_current', 'Threads', () => threads);
  metrics.gauge('java.lang:type=Threading:ThreadCount', 'Threads', () => threads);
}

function observeCollections(metrics: Metrics, heap: ProcessHeap): PerformanceObserver {
  const pauses = metrics.distribution('jvm_gc_collection_seconds', 'Pauses of the garbage collector', 1_000);
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      pauses.observe(entry.duration);
      const { detail } = entry as { readonly detail?: NodeGCPerformanceDetail };
      if (detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR) heap.collected();
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  return observer;
}

/** All requests of a node run on one event loop, so its idle ratio indicates the spare capacity. */
function registerEventLoop(metrics: Metrics, clock: Clock, repeat: Repeat): ProcessLoad['idleShare'] {
  const idle = new Meter();
  const start = performance.eventLoopUtilization();
  metrics.table({
    labelNames: [],
    rows: () => [idle],
    labelsOf: () => [],
    columns: [
      {
        name: 'naru_event_loop_idle_seconds_total',
        kind: 'counter',
        help: 'Time that the event loop spent idle',
        read: (meter) => {
          meter.value = performance.eventLoopUtilization(start).idle / 1_000;
          return meter;
        },
      },
    ],
  });
  const idleShare = (): number => Math.min(1, idle.perSecond);
  metrics.gauge('naru_event_loop_idle_ratio', 'Idle share of the event loop in the last minute, 0 to 1', idleShare);
  const delay = metrics.distribution(
    'naru_event_loop_delay_seconds',
    'Event loop delay, measured with a timer; every request waits at least this long',
    1_000,
    new Distribution(),
  );
  let dueMs = clock.monotonicMs() + delayIntervalMs;
  repeat(delayIntervalMs, () => {
    const nowMs = clock.monotonicMs();
    delay.observe(Math.max(0, nowMs - dueMs));
    dueMs = nowMs + delayIntervalMs;
  });
  return idleShare;
}
