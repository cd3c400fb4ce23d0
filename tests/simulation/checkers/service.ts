import { require } from '../swarm/violation.ts';

export const operationKinds = ['write', 'read', 'commit', 'transaction', 'job', 'schedule', 'due'] as const;
export type OperationKind = (typeof operationKinds)[number];

const pauseMsMax = 3_000;
/** Operations that start this long after the fault must have their normal latency. */
const settleMs = 5_000;
const factorsMax = { p50: 1.5, p99: 3 } as const;

interface Operation {
  readonly kind: OperationKind;
  /** The partition, group or transactional id. */
  readonly subject: string;
  readonly startMs: number;
  endMs?: number;
}

type Latency = Readonly<Record<'count' | 'p50' | 'p99', number>>;

export interface Figures {
  readonly kind: OperationKind;
  readonly before: Latency;
  readonly settled: Latency;
  /** `atMs` is the start of the operation, relative to the fault. */
  readonly longest: { readonly ms: number; readonly atMs: number; readonly subject: string };
}

/** Times the operations of clients. An operation that has not ended counts with its age. */
export class Timings {
  readonly #clock: { readonly nowMs: number };
  #operations: Operation[] = [];

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  /** Returns the function that ends the operation. Only its first call counts. */
  begin(kind: OperationKind, subject: string, startMs = this.#clock.nowMs): () => void {
    const operation: Operation = { kind, subject, startMs };
    this.#operations.push(operation);
    return () => {
      operation.endMs ??= this.#clock.nowMs;
    };
  }

  /** Whether all operations that started before this time have ended. */
  haveEnded(beforeMs = Number.POSITIVE_INFINITY): boolean {
    return this.#operations.every(({ startMs, endMs }) => endMs !== undefined || startMs >= beforeMs);
  }

  clear(): void {
    this.#operations = [];
  }

  /** Compares the operations since `faultMs` with those that ended before `healthyUntilMs`. */
  figures(faultMs: number, healthyUntilMs = faultMs): Figures[] {
    const { nowMs } = this.#clock;
    const timed = this.#operations
      .map(({ endMs = nowMs, ...rest }) => ({ ...rest, endMs, ms: endMs - rest.startMs }))
      .sort((a, b) => a.ms - b.ms);
    return operationKinds.flatMap((kind) => {
      const all = timed.filter((each) => each.kind === kind && each.startMs < nowMs);
      if (all.length === 0) return [];
      const { ms = 0, startMs = faultMs, subject = '' } = all.findLast(({ endMs }) => endMs >= faultMs) ?? {};
      return {
        kind,
        before: latencyOf(all.filter(({ endMs }) => endMs < healthyUntilMs)),
        settled: latencyOf(all.filter((each) => each.startMs >= faultMs + settleMs)),
        longest: { ms, atMs: startMs - faultMs, subject },
      };
    });
  }
}

function latencyOf(sorted: readonly { readonly ms: number }[]): Latency {
  const at = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1]?.ms ?? Number.NaN;
  return { count: sorted.length, p50: at(0.5), p99: at(0.99) };
}

/** The bounds that the figures exceed. A latency without operations exceeds its bound. */
export function excessesOf({ kind, before, settled, longest }: Figures): string[] {
  const pause = longest.ms > pauseMsMax ? [`${kind} took ${longest.ms.toFixed(0)} ms`] : [];
  const slow = (['p50', 'p99'] as const).filter((key) => !(settled[key] <= factorsMax[key] * before[key]));
  return [...pause, ...slow.map((key) => `${kind} ${key} ${before[key].toFixed(0)} → ${settled[key].toFixed(0)} ms`)];
}

/** C15: a fault of one host causes only a short pause, and latency is then normal while the fault lasts. */
export function checkService(figures: readonly Figures[]): void {
  const excesses = figures.flatMap(excessesOf);
  require(excesses.length === 0, 'C15', () => excesses.join(', '));
}

export function formatFigures(figures: readonly Figures[]): string[] {
  const cells = ({ p50, p99, count }: Latency): string =>
    [p50.toFixed(1), p99.toFixed(1), `(${count})`].map((cell) => cell.padStart(8)).join('');
  const row = ({ kind, before, settled, longest: { ms, subject, atMs } }: Figures): string =>
    `${kind.padEnd(12)}${cells(before)}${cells(settled)}${ms.toFixed(0).padStart(9)} (${subject} at ${atMs.toFixed(0)})`;
  return ['ms       before: p50     p99      later: p50     p99          longest', ...figures.map(row)];
}
