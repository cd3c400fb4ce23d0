import type { Steps } from '@naru/runtime';
import { Distribution } from './distribution.ts';
import { Meter } from './meter.ts';
import { labelText, type Metric, type Page, type Reading } from './page.ts';

/** The value of the first label in the series that aggregates all rows beyond the limit. */
export const others = '(others)';

export interface Column<Row> extends Metric {
  /** Returns undefined if the row has no series in this column. */
  read(row: Row): Reading | undefined;
  /** False for values that cannot be summed, such as a broker id. */
  readonly isSummable?: boolean;
}

/**
 * Metrics that share the same labels, with one row per described object and one column per metric. The rows are listed
 * at every scrape, so the series of a deleted object disappear automatically. Other work runs between the rows, so a
 * large table should list them lazily.
 */
export interface MetricTable<Row> {
  readonly labelNames: readonly string[];
  readonly rows: () => Iterable<Row>;
  /** Returns the label values. An undefined value omits the label. */
  readonly labelsOf: (row: Row) => readonly (string | undefined)[];
  readonly columns: readonly Column<Row>[];
  /**
   * The maximum number of rows that have their own series. Further rows are aggregated into one series whose only label
   * is the first label, with the value `(others)`.
   */
  readonly rowsMax?: number;
  /** The number of objects in a row beyond `rowsMax`, for a table that aggregates them itself. Default 1. */
  readonly countOf?: (row: Row) => number;
}

/** Writes all series of a table. Returns the number of aggregated rows. */
export function* writeTable<Row>(page: Page, table: MetricTable<Row>): Steps<number> {
  const { labelNames, labelsOf, rowsMax = Number.POSITIVE_INFINITY } = table;
  const outputs = table.columns.flatMap((column) => {
    const write = page.writerOf(column);
    return write === undefined ? [] : { column, write, sum: new Sum() };
  });
  const summable = outputs.filter(({ column }) => column.isSummable !== false);
  const written = new Set<string>();
  let [listedCount, summedCount] = [0, 0];
  for (const row of table.rows()) {
    if (++listedCount > rowsMax) {
      for (const { column, sum } of summable) sum.add(column.read(row));
      summedCount += table.countOf?.(row) ?? 1;
      yield;
      continue;
    }
    const labels = labelText(labelNames, labelsOf(row));
    // An object that is deleted and created again during the walk is listed twice, but a series must be unique.
    for (const { column, write } of written.has(labels) || !page.includes(labels) ? [] : outputs) {
      const reading = column.read(row);
      if (reading !== undefined) write(labels, reading);
    }
    written.add(labels);
    yield;
  }
  const labels = labelText(labelNames, [others]);
  if (summedCount > 0 && page.includes(labels)) for (const { write, sum } of summable) write(labels, sum.reading);
  return summedCount;
}

class Sum {
  #value = 0;
  #perSecond: number | undefined;

  get reading(): Reading {
    return this.#perSecond === undefined ? this.#value : { value: this.#value, perSecond: this.#perSecond };
  }

  add(reading: Reading | undefined): void {
    if (typeof reading === 'number') this.#value += reading;
    else if (reading !== undefined && !(reading instanceof Distribution)) {
      this.#value += reading.value;
      this.#perSecond = (this.#perSecond ?? 0) + reading.perSecond;
    }
  }
}

/** Updates the rates of a table's counters and the percentiles of its summaries. */
export function* tickTable<Row>({ rows, columns }: MetricTable<Row>, nowMs: number, intervalMs: number): Steps {
  const ticked = columns.filter(({ kind }) => kind === 'counter' || kind === 'summary');
  if (ticked.length === 0) return;
  for (const row of rows()) {
    for (const column of ticked) {
      const reading = column.read(row);
      if (reading instanceof Meter || reading instanceof Distribution) reading.tick(nowMs, intervalMs);
    }
    yield;
  }
}
