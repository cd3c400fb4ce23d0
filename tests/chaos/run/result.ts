import type { NetworkKind } from '../../harness/faults/network.ts';
import type { ClusterChange } from '../../harness/faults/observer.ts';
import type { GroupFigures } from '../checker/check-groups.ts';
import type { QueueFigures } from '../checker/check-queue.ts';
import type { StreamsFigures } from '../checker/check-streams.ts';
import type { TransactionFigures } from '../checker/check-transactions.ts';
import type { Figures } from '../checker/figures.ts';
import type { Violation } from '../checker/violation.ts';

/** An event of a run, for the timeline and the report. */
export interface Note {
  readonly atMs: number;
  readonly text: string;
}

/** All times are in milliseconds since the cluster was ready. */
export interface CellResult {
  readonly cell: string;
  readonly seed: number;
  readonly network: NetworkKind;
  readonly figures: Figures;
  /** Undefined if the workload has no group. */
  readonly group: GroupFigures | undefined;
  /** Undefined if the workload has no transactions. */
  readonly transactions: TransactionFigures | undefined;
  /** Undefined if the workload has no Streams application. */
  readonly streams: StreamsFigures | undefined;
  /** Undefined if the workload has no queue. */
  readonly queue: QueueFigures | undefined;
  readonly violations: readonly Violation[];
  readonly faultFromMs: number;
  readonly faultToMs: number;
  /** When the nodes were stopped, after the final read. */
  readonly stopMs: number;
  readonly endMs: number;
  /** Acknowledged records that a consumer had not polled 30 s after healing (C11). */
  readonly unseen: number;
  /** Time from the end of the fault until every ISR was complete; undefined if it took too long. */
  readonly fullIsrMs: number | undefined;
  /** Acknowledged records in each interval of `ackBucketMs`. */
  readonly acks: readonly number[];
  readonly changes: readonly ClusterChange[];
  readonly notes: readonly Note[];
  /** Kept only if the run failed. */
  readonly directory: string;
}

export interface SkippedCell {
  readonly cell: string;
  readonly reason: string;
}

export const ackBucketMs = 100;

/** One line for the terminal. */
export function summaryLine(result: CellResult): string {
  const { cell, figures, group, transactions, streams, queue, violations, fullIsrMs, network, unseen } = result;
  const rules = [...new Set(violations.map((violation) => violation.rule))];
  const verdict = rules.length === 0 ? 'ok  ' : 'FAIL';
  const { acked, unknown, failed, lost = '?', duplicated, reordered, torn } = figures;
  const counts = `acked ${acked} unknown ${unknown} failed ${failed} lost ${lost} duplicated ${duplicated} reordered ${reordered} torn ${torn}`;
  const times = `availability ${Math.round(figures.availability * 100)} % gap ${Math.round(figures.longestGapMs)} ms full ISR after ${
    fullIsrMs === undefined ? '—' : `${Math.round(fullIsrMs)} ms`
  }`;
  const groupCounts =
    group === undefined ? '' : ` group: ${group.assignments} assignments, ${group.reprocessed} processed again`;
  const transactionCounts =
    transactions === undefined
      ? ''
      : ` transactions: ${transactions.committed} committed, ${transactions.aborted} aborted, ${transactions.unknown} unknown`;
  const streamsCounts =
    streams === undefined
      ? ''
      : ` streams: ${streams.updates} updates, ${streams.faults.join(' ')}, ${streams.settings}`;
  const queueCounts =
    queue === undefined
      ? ''
      : ` queue: ${queue.jobs} jobs, ${queue.completed} completed, ${queue.dead} dead letters, ${queue.late} runs after a confirmation, ${queue.kills} workers killed`;
  return `${verdict} ${cell.padEnd(44)} ${counts} unseen ${unseen} ${times}${groupCounts}${transactionCounts}${streamsCounts}${queueCounts} (${network})${rules.length > 0 ? ` ${rules.join(' ')}` : ''}`;
}

/** The summary of all runs. The expected losses of acks=1 (`single/`) and of the control are not counted. */
export function totalLines(results: readonly CellResult[], skipped: number): string[] {
  const failed = results.filter((result) => result.violations.length > 0);
  const verdict = failed.length === 0 ? 'none failed' : `${failed.length} FAILED`;
  const head = `${results.length} runs of ${new Set(results.map((result) => result.cell)).size} cells, ${verdict}, ${skipped} cells skipped`;
  if (results.length === 0) return [`${head}: nothing was tested`];
  const sum = (pick: (figures: Figures) => number) => results.reduce((total, { figures }) => total + pick(figures), 0);
  const lost = results.reduce(
    (total, { cell, figures }) => total + (/^(single|control)\//.test(cell) ? 0 : (figures.lost ?? 0)),
    0,
  );
  const orMore = results.some(({ figures }) => figures.lost === undefined) ? ' or more' : '';
  const unseen = results.reduce((total, result) => total + result.unseen, 0);
  return [
    head,
    `records        acked ${sum((f) => f.acked)}, unknown ${sum((f) => f.unknown)}, failed ${sum((f) => f.failed)}, lost ${lost}${orMore}, duplicated ${sum((f) => f.duplicated)}, ` +
      `reordered ${sum((f) => f.reordered)}, torn ${sum((f) => f.torn)}, unseen ${unseen}`,
    spread(
      'availability  ',
      results,
      ({ figures }) => -100 * figures.availability,
      (value) => `${Math.round(-value)} %`,
    ),
    spread('longest gap   ', results, ({ figures }) => figures.longestGapMs, milliseconds),
    spread('full ISR after', results, ({ fullIsrMs }) => fullIsrMs ?? Number.POSITIVE_INFINITY, milliseconds),
    ...failed.map(({ cell, directory }) => `FAILED ${cell}, kept in ${directory}`),
  ];
}

/** The median, and the worst value with its cell. `of` returns larger values for worse results. */
function spread(
  name: string,
  results: readonly CellResult[],
  of: (result: CellResult) => number,
  text: (value: number) => string,
): string {
  const sorted = results.toSorted((a, b) => of(a) - of(b));
  const [median, worst] = [sorted[sorted.length >> 1] as CellResult, sorted.at(-1) as CellResult];
  return `${name} median ${text(of(median))}, worst ${text(of(worst))} in ${worst.cell}`;
}

function milliseconds(value: number): string {
  return Number.isFinite(value) ? `${Math.round(value)} ms` : 'never';
}
