import { atMost, type Figure, formatNumber, quantile } from '../report.ts';
import type { Operation } from './application.ts';
import type { Case } from './cases.ts';
import type { Changes } from './clusters.ts';

/** One case on one system. The times are those of the machine's monotonic clock. */
export interface Measurement {
  readonly operations: readonly Operation[];
  readonly healthyMs: number;
  readonly healthyEndMs: number;
  readonly faultMs: number;
  /** The end of the fault. An operation that was still running counts until then. */
  readonly healedMs: number;
  /** The use of the main thread of the host's broker before the fault. */
  readonly busyShare: number;
  readonly changes: Changes;
  readonly notes: readonly string[];
}

interface Latencies {
  readonly longest: number;
  readonly before: Float64Array;
  readonly after: Float64Array;
}

/** Latency must be normal this long after the start of a fault. */
export const settleMs = 5_000;

function latenciesOf({ operations, healthyMs, healthyEndMs, faultMs, healedMs }: Measurement): Map<string, Latencies> {
  const sorted = (some: readonly Operation[]): Float64Array =>
    Float64Array.from(some, ({ startMs, endMs = healedMs }) => endMs - startMs).sort();
  const summarize = (all: readonly Operation[]): Latencies => ({
    longest: quantile(sorted(all.filter(({ endMs = healedMs }) => endMs >= faultMs)), 1),
    before: sorted(all.filter(({ startMs, endMs = healedMs }) => startMs >= healthyMs && endMs < healthyEndMs)),
    after: sorted(all.filter(({ startMs }) => startMs >= faultMs + settleMs)),
  });
  return new Map([...Map.groupBy(operations, ({ kind }) => kind)].map(([kind, all]) => [kind, summarize(all)]));
}

const growthOf = ({ before, after }: Latencies, q: number): number => quantile(after, q) / quantile(before, q);

/** Describes the operations whose times are only lower bounds. */
export function failuresOf({ operations }: Measurement): string[] {
  const failed = operations.filter(({ error }) => error !== undefined);
  const unfinished = operations.filter(({ endMs }) => endMs === undefined);
  const kinds = [...new Set(unfinished.map(({ kind }) => `${kind}s`))].join(', ');
  return [
    ...(failed.length > 0 ? [`${failed.length} operations failed (${failed[0]?.kind}: ${failed[0]?.error})`] : []),
    ...(unfinished.length > 0 ? [`some ${kinds} did not finish during the fault`] : []),
  ];
}

/** One line for each kind of operation. */
export function detailsOf(measurement: Measurement): string[] {
  return [...latenciesOf(measurement)].map(([kind, latencies]) => {
    const quantiles = [0.5, 0.99].map((q) => {
      const times = [latencies.before, latencies.after].map((sorted) => formatNumber(quantile(sorted, q)));
      return `p${100 * q} ${times.join(' → ')} ms (${formatNumber(growthOf(latencies, q))} ×)`.padEnd(32);
    });
    const longest = formatNumber(latencies.longest).padStart(6);
    return `${kind.padEnd(12)} longest ${longest} ms   ${quantiles.join(' ')}`.trimEnd();
  });
}

function changesMaxOf({ hasTrial }: Case, name: string): number | undefined {
  if (!hasTrial) return 0;
  return name === 'leaders of one partition' ? 2 : undefined;
}

export function figuresOf(each: Case, measurement: Measurement): Figure[] {
  const { title, isControl, syncDelayMs, background, secondsMax = 3 } = each;
  const latencies = latenciesOf(measurement);
  const writes = latencies.get('write') as Latencies;
  const figure = (name: string, value: number, unit: string, aim?: number): Figure => ({
    name: `${title}: ${name}`,
    value,
    unit,
    aim: aim === undefined ? undefined : atMost(aim),
  });
  const p50 = quantile(writes.after, 0.5);
  if (isControl) {
    return [
      ...(syncDelayMs === undefined || background !== undefined
        ? []
        : [figure('p50 of writes, divided by the delay', p50 / syncDelayMs, '×', 1.7)]),
      ...Object.entries(measurement.changes).map(([name, count]) =>
        figure(name, count, 'changes', changesMaxOf(each, name)),
      ),
    ];
  }
  // A fault that may take longer to resolve still delays the writes from which the growth is calculated.
  const isSettled = 1_000 * secondsMax <= settleMs;
  return [
    figure('longest write', writes.longest / 1_000, 's', secondsMax),
    figure('longest operation', Math.max(...latencies.values().map(({ longest }) => longest)) / 1_000, 's', secondsMax),
    figure('p50 of writes from 5 s on', p50, 'ms'),
    figure('growth of the p50', growthOf(writes, 0.5), '×', isSettled ? 1.5 : undefined),
    figure('growth of the p99', growthOf(writes, 0.99), '×', isSettled ? 3 : undefined),
    ...(background === undefined
      ? []
      : [
          figure('p99 of writes from 5 s on', quantile(writes.after, 0.99), 'ms'),
          figure('main thread of its broker before the fault', 100 * measurement.busyShare, '% of a core'),
        ]),
  ];
}
