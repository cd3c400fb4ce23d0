// Preloaded into each node. It serves the commands below on a socket in the node's working directory.
import { rmSync, writeFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector/promises';
import { createServer } from 'node:net';
import { PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { GCProfiler, getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

export interface Reading {
  readonly value: number;
  readonly stack?: string;
}

export type Command = keyof typeof commands;

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A block is the CPU time between two ticks, so it may include up to this much of other work. */
const tickMs = 5;
let blocks: (Span & { readonly cpuMs: number })[] = [];
let collections: Span[] = [];
let session: Session | undefined;
let recovery: GCProfiler | undefined;
let peakBytes = 0;
let samples: { readonly heap: number; readonly total: number }[] = [];
let sampleAtCpuMs = Number.POSITIVE_INFINITY;
let last = now();

function now(): { atMs: number; cpuMs: number } {
  const { user, system } = process.threadCpuUsage();
  return { atMs: performance.now(), cpuMs: (user + system) / 1_000 };
}

function liveBytes(): number {
  globalThis.gc?.();
  return getHeapStatistics().used_heap_size;
}

/** The collections take half of the thread's time at first, and a tenth later. */
function sample(): void {
  const [{ cpuMs }, heap] = [now(), liveBytes()];
  samples.push({ heap, total: heap + process.memoryUsage().arrayBuffers });
  sampleAtCpuMs = cpuMs + (samples.length < 12 ? 2 : 10) * (now().cpuMs - cpuMs);
}

function largestGrowth(part: 'heap' | 'total'): Reading {
  sampleAtCpuMs = Number.POSITIVE_INFINITY;
  return { value: Math.max(...samples.map((each) => each[part])) - (samples[0]?.[part] ?? 0) };
}

function tick(): void {
  const current = now();
  const cpuMs = current.cpuMs - last.cpuMs;
  if (cpuMs > tickMs) blocks.push({ fromMs: last.atMs, toMs: current.atMs, cpuMs });
  last = current;
  if (current.cpuMs >= sampleAtCpuMs) sample();
  if (recovery === undefined) return;
  // Only a full collection shows what is live. One runs whenever the peak may have grown by a tenth.
  const old = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
  if (old.reduce((sum, space) => sum + space.space_used_size, 0) > 1.1 * peakBytes)
    peakBytes = Math.max(peakBytes, liveBytes());
}

/** V8 reports the elapsed time of a collection, which exceeds its CPU time on a busy machine. So this is a share. */
function shareOfCollections({ fromMs, toMs }: Span): number {
  const overlap = (span: Span): number => Math.max(0, Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs));
  return Math.min(1, collections.reduce((sum, span) => sum + overlap(span), 0) / (toMs - fromMs));
}

/** The functions that were on the stack for at least a quarter of the span, callers first. */
function stackOf({ nodes, startTime, samples = [], timeDeltas = [] }: Profiler.Profile, span: Span): string {
  const parents = new Map(nodes.flatMap(({ id, children = [] }) => children.map((child) => [child, id] as const)));
  const counts = new Map<number, number>();
  let atMs = startTime / 1_000 - Number(process.hrtime.bigint()) / 1e6 + performance.now();
  let total = 0;
  for (const [i, sample] of samples.entries()) {
    atMs += (timeDeltas[i] ?? 0) / 1_000;
    if (atMs < span.fromMs || atMs > span.toMs) continue;
    total++;
    for (let id = sample; parents.has(id); id = parents.get(id) as number) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const hot = nodes.filter(({ id }) => (counts.get(id) ?? 0) > total / 4);
  return hot.flatMap(({ callFrame }) => callFrame.functionName || []).join(' > ');
}

const commands = {
  heap: (): Reading => ({ value: liveBytes() }),

  /** Samples the live memory until `added` or `addedHeap` asks for its largest growth. */
  watch(): Reading {
    // Code that is dropped would hide growth, and buffers that are freed later would count as live.
    setFlagsFromString('--no-flush-bytecode --no-concurrent-array-buffer-sweeping');
    liveBytes();
    samples = [];
    sample();
    return { value: 0 };
  },
  added: (): Reading => largestGrowth('total'),
  addedHeap: (): Reading => largestGrowth('heap'),

  /** The largest heap after a full collection since the start. This ends the additional collections. */
  peak(): Reading {
    const value = liveBytes();
    const full = recovery?.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact') ?? [];
    recovery = undefined;
    return { value: Math.max(value, ...full.map(({ afterGC }) => afterGC.heapStatistics.usedHeapSize)) };
  },

  async begin(profileFile: string): Promise<Reading> {
    if (profileFile) {
      session = new Session();
      session.connect();
      await session.post('Profiler.enable');
      await session.post('Profiler.setSamplingInterval', { interval: 4_000 });
      await session.post('Profiler.start');
    }
    [blocks, collections, last] = [[], [], now()];
    return { value: 0 };
  },

  /** The longest block since `begin`. */
  async end(profileFile: string): Promise<Reading> {
    // Lets the last block and its collections be reported.
    await sleep(2 * tickMs);
    const net = blocks.map((block) => ({ ...block, cpuMs: block.cpuMs * (1 - shareOfCollections(block)) }));
    const [longest] = net.sort((a, b) => b.cpuMs - a.cpuMs);
    const value = Math.max(tickMs, longest?.cpuMs ?? 0);
    if (session === undefined) return { value };
    const { profile } = await session.post('Profiler.stop');
    session.disconnect();
    session = undefined;
    writeFileSync(profileFile, JSON.stringify(profile));
    return { value, stack: longest ? stackOf(profile, longest) : '' };
  },
};

if (isMainThread) {
  // A node runs its sources if it sees a preloaded module, and they need more heap than the deployed bundle.
  process.env.NODE_OPTIONS = process.env.NODE_OPTIONS?.replace(/--import=\S+/, '');
  if (process.env.NARU_PROBE_RECOVERY) recovery = new GCProfiler();
  recovery?.start();
  setInterval(tick, tickMs).unref();
  new PerformanceObserver((list) => {
    for (const { startTime, duration } of list.getEntries())
      collections.push({ fromMs: startTime, toMs: startTime + duration });
  }).observe({ type: 'gc' });
  rmSync('probe.sock', { force: true });
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', async (line) => {
        const [command, argument] = JSON.parse(String(line)) as [Command, string];
        socket.end(JSON.stringify(await commands[command](argument)));
      }),
  );
  server.listen('probe.sock').unref();
}
