import { Distribution } from './distribution.ts';
import { Meter } from './meter.ts';
import { labelText, type Metric, type Page, type Reading, type SeriesWriter } from './page.ts';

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
 * at every scrape, so the series of a deleted object disappear automatically.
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
}

/** Writes all series of a table. Returns the number of aggregated rows. */
export function writeTable<Row>(page: Page, table: MetricTable<Row>): number {
  const { labelNames, labelsOf, columns, rowsMax = Number.POSITIVE_INFINITY } = table;
  const rows = [...table.rows()];
  const own = rows.length > rowsMax ? rows.slice(0, rowsMax) : rows;
  const rest = rows.slice(own.length);
  const labels = own.map((row) => labelText(labelNames, labelsOf(row)));
  for (const column of columns) {
    const write = page.writerOf(column);
    if (write === undefined) continue;
    for (const [i, row] of own.entries()) {
      const reading = column.read(row);
      if (reading !== undefined) write(labels[i] as string, reading);
    }
    if (rest.length > 0 && column.isSummable !== false) writeSum(write, labelText(labelNames, [others]), column, rest);
  }
  return rest.length;
}

function writeSum<Row>(write: SeriesWriter, labels: string, column: Column<Row>, rows: readonly Row[]): void {
  let value = 0;
  let perSecond: number | undefined;
  for (const row of rows) {
    const reading = column.read(row);
    if (reading instanceof Distribution || reading === undefined) continue;
    if (typeof reading === 'number') value += reading;
    else {
      value += reading.value;
      perSecond = (perSecond ?? 0) + reading.perSecond;
    }
  }
  write(labels, perSecond === undefined ? value : { value, perSecond });
}

/** Columns of numbers have nothing to update, and reading one can be a pass over all partitions. */
const numericColumns = new WeakSet<object>();

/** Updates the rates and percentiles of a table's readings. */
export function tickTable<Row>({ rows, columns }: MetricTable<Row>, nowMs: number, intervalMs: number): void {
  if (columns.every((column) => numericColumns.has(column))) return;
  const listed = [...rows()];
  for (const column of columns) {
    for (const row of listed) {
      if (numericColumns.has(column)) break;
      const reading = column.read(row);
      if (typeof reading === 'number') numericColumns.add(column);
      if (reading instanceof Meter || reading instanceof Distribution) reading.tick(nowMs, intervalMs);
    }
  }
}
