import { runAtOnce, type Steps, type TurnScheduler } from '@naru/runtime';
import { Distribution } from './distribution.ts';
import { Meter } from './meter.ts';
import type { MetricKind, MetricName, Spelling } from './metric-name.ts';
import { type MetricTable, tickTable, writeTable } from './metric-table.ts';
import { labelText, type Metric, Page, type PageOptions, type Reading } from './page.ts';

/** Label names and values of one time series. */
export type Labels = Readonly<Record<string, string>>;

/** A metric as the documentation lists it. */
export interface Definition extends Metric {
  readonly labelNames: readonly string[];
}

/** Interval at which rates and percentiles are updated, as in Kafka. */
export const tickMs = 5_000;

/** The metrics of one process. */
export class Metrics {
  /** A process with large tables sets this, so that scrapes and ticks share the event loop with its clients. */
  scheduler: Pick<TurnScheduler, 'run'> = { run: async (work) => runAtOnce(work) };
  readonly #tables: MetricTable<never>[] = [];
  readonly #series = new Set<string>();
  readonly #preparations: (() => Promise<void>)[] = [];
  #tickedMs: number | undefined;
  #isTicking = false;
  #summedUpCount = 0;

  constructor() {
    this.gauge(
      'naru_metrics_summed_up',
      'Topics, partitions and groups beyond the limits, which share the series with the label (others)',
      () => this.#summedUpCount,
    );
  }

  counter(name: MetricName, help: string, labels: Labels = {}): Meter {
    const meter = new Meter();
    this.#single({ name, kind: 'counter', help }, labels, () => meter);
    return meter;
  }

  /**
   * Registers a value that is read whenever the metrics are formatted. `read` returns undefined if there is no current
   * value.
   */
  gauge(name: MetricName, help: string, read: () => number | undefined, labels: Labels = {}): void {
    this.#single({ name, kind: 'gauge', help }, labels, read);
  }

  /** Like `gauge`, for a value that only grows. */
  total(name: MetricName, help: string, read: () => number, labels: Labels = {}): void {
    this.#single({ name, kind: 'counter', help }, labels, read);
  }

  /** See `Metric` for `divisor`. Pass `distribution` to share an existing distribution with other metrics. */
  distribution(name: MetricName, help: string, divisor = 1, distribution = new Distribution()): Distribution {
    this.#single({ name, kind: 'summary', help, divisor }, {}, () => distribution);
    return distribution;
  }

  table<Row>(table: MetricTable<Row>): void {
    this.#tables.push(table as unknown as MetricTable<never>);
  }

  /** `prepare` is awaited before every scrape, for values that are read asynchronously. It must not fail. */
  beforeScrape(prepare: () => Promise<void>): void {
    this.#preparations.push(prepare);
  }

  /** Returns the chunks of a page in the Prometheus text format. */
  async scrape(options: PageOptions = {}): Promise<Buffer[]> {
    await Promise.all(this.#preparations.map((prepare) => prepare()));
    return this.scheduler.run(this.#write(new Page(options)));
  }

  /** Formats all metrics in the Prometheus text format, without running the `beforeScrape` callbacks. */
  format(spelling?: Spelling): string {
    return runAtOnce(this.#write(new Page({ spelling }))).join('');
  }

  /** Updates rates and percentiles. Must be called every `tickMs`. */
  tick(nowMs: number): void {
    if (this.#isTicking) return;
    this.#isTicking = true;
    void this.scheduler.run(this.#tick(nowMs));
  }

  /** Returns a function that sums the series of a gauge or a counter, so that a condition agrees with its alert. */
  reader(name: MetricName): () => number {
    for (const table of this.#tables) {
      const column = table.columns.find((each) => each.name === name);
      if (column === undefined) continue;
      return () => {
        let sum = 0;
        for (const row of table.rows()) {
          const reading = column.read(row) ?? 0;
          sum += reading instanceof Meter ? reading.value : Number(reading);
        }
        return sum;
      };
    }
    throw new TypeError(`metric ${name} is not registered`);
  }

  get definitions(): readonly Definition[] {
    return this.#tables.flatMap(({ columns, labelNames }) => columns.map((column) => ({ ...column, labelNames })));
  }

  *#write(page: Page): Steps<Buffer[]> {
    let summedUp = 0;
    for (const table of this.#tables) summedUp += yield* writeTable(page, table);
    this.#summedUpCount = summedUp;
    return page.chunks;
  }

  *#tick(nowMs: number): Steps {
    const intervalMs = this.#tickedMs === undefined ? tickMs : nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    for (const table of this.#tables) yield* tickTable(table, nowMs, intervalMs);
    this.#isTicking = false;
  }

  #single(metric: Metric & { readonly kind: MetricKind }, labels: Labels, read: () => Reading | undefined): void {
    const labelNames = Object.keys(labels).sort();
    const values = labelNames.map((name) => labels[name]);
    const key = `${metric.name}{${labelText(labelNames, values)}}`;
    if (this.#series.has(key)) throw new TypeError(`metric ${key} is registered twice`);
    this.#series.add(key);
    this.table({ labelNames, rows: () => [undefined], labelsOf: () => values, columns: [{ ...metric, read }] });
  }
}
