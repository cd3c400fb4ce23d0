/** A target of the project. */
export interface Aim {
  readonly value: number;
  /** `at most` for costs, latencies and sizes. */
  readonly bound: 'at least' | 'at most';
  /** Makes the value a ratio to the figure's `limit` or to its `kafka`. Without it, the value has the figure's unit. */
  readonly of?: 'limit' | 'kafka';
}

/**
 * A measured value. The figures that have an aim form the summary of a run. For example, a rate that should be three
 * times that of another client has `limit: { name: 'KafkaJS', value }` and
 * `aim: { value: 3, bound: 'at least', of: 'limit' }`.
 */
export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** A reference from the same run and in the same unit: the machine's limit, the floor or another client. */
  readonly limit?: { readonly name: string; readonly value: number } | undefined;
  /** The same measurement on Apache Kafka, from the same run. */
  readonly kafka?: number | undefined;
  /** The figure must meet all of its aims. */
  readonly aim?: Aim | readonly Aim[] | undefined;
  readonly note?: string | undefined;
  /** In a comparison under load, the value of each run by system. The name then has the form `workload: figure`. */
  readonly runs?: Readonly<Record<string, readonly number[]>>;
  /** The name for `--only` of the benchmark that has measured the figure. */
  readonly benchmark?: string;
}

/** What `npm run bench -- --json FILE` saves. */
export interface Run {
  readonly machine: {
    readonly cpu: string | undefined;
    readonly cores: number;
    readonly memoryBytes: number;
    readonly node: string;
  };
  /** The version of Naru. Files of releases before 0.8.0 lack it. */
  readonly version?: string;
  /** The name and release of the Kafka that the figures are compared with. */
  readonly kafka: string;
  readonly scale: number;
  /** The flags that have changed what the benchmarks measure. */
  readonly flags: readonly string[];
  readonly figures: readonly Figure[];
}

export const atMost = (value: number, of?: Aim['of']): Aim => ({ value, bound: 'at most', ...(of && { of }) });
export const atLeast = (value: number, of?: Aim['of']): Aim => ({ value, bound: 'at least', ...(of && { of }) });

export function aimsOf({ aim }: Figure): readonly Aim[] {
  return aim === undefined ? [] : [aim].flat();
}

/** An aim is undecided if the value or its reference was not measured. A missed aim outweighs an undecided one. */
export function verdictOf(figure: Figure): 'met' | 'missed' | 'undecided' {
  const verdicts = aimsOf(figure).map(({ value, bound, of }) => {
    const reference = of === undefined ? 1 : of === 'kafka' ? figure.kafka : figure.limit?.value;
    const measured = figure.value / (reference ?? Number.NaN);
    if (Number.isNaN(measured)) return 'undecided';
    return (bound === 'at least' ? measured >= value : measured <= value) ? 'met' : 'missed';
  });
  return verdicts.includes('missed') ? 'missed' : verdicts.includes('undecided') ? 'undecided' : 'met';
}

/** Returns a header and a row for each figure, without the columns that no figure uses. */
export function cellsOf(figures: readonly Figure[], kafkaName: string): string[][] {
  if (figures[0]?.runs !== undefined) return comparisonCellsOf(figures);
  const header = ['Figure', 'Naru', 'Reference', 'Ratio', kafkaName, 'Ratio', 'Aim', 'Result', 'Note'];
  const rows = figures.map((figure) => {
    const { name, value, unit, limit, kafka, note = '' } = figure;
    const aims = aimsOf(figure).map((aim) => formatAim(aim, figure));
    return [
      name,
      formatValue(value, unit),
      ...(limit === undefined ? ['', ''] : [`${formatNumber(limit.value)} (${limit.name})`, ratio(value, limit.value)]),
      ...(kafka === undefined ? ['', ''] : [formatNumber(kafka), ratio(value, kafka)]),
      aims.join(' and '),
      aims.length === 0 ? '' : verdictOf(figure),
      note,
    ];
  });
  return [header, ...rows].map((row) => row.filter((_, column) => rows.some((cells) => cells[column] !== '')));
}

/** Each system has a column with the median and the range of its runs, and the first is divided by each other one. */
function comparisonCellsOf(figures: readonly Figure[]): string[][] {
  const [first = '', ...others] = Object.keys(figures[0]?.runs ?? {});
  const cell = (values: readonly number[] = []): string => {
    const range = ` (${formatNumber(Math.min(...values))}–${formatNumber(Math.max(...values))})`;
    return values.length === 0 ? '' : formatNumber(median(values)) + (values.length > 1 ? range : '');
  };
  const rows = figures.map(({ name, unit, runs = {} }, i) => {
    const [workload = '', label] = name.split(': ');
    return [
      figures[i - 1]?.name.startsWith(`${workload}: `) ? '' : workload,
      `${label} (${unit})`,
      cell(runs[first]),
      ...others.flatMap((other) => [cell(runs[other]), ratio(median(runs[first] ?? []), median(runs[other] ?? []))]),
    ];
  });
  return [['Workload', 'Figure', first, ...others.flatMap((other) => [other, 'Ratio'])], ...rows];
}

/** The table of a comparison is too wide for notes, so they follow it. */
export function footnotesOf(figures: readonly Figure[]): string[] {
  return figures.flatMap(({ runs, note }) => (runs && note) ?? []);
}

export function formatTable(figures: readonly Figure[], kafkaName = 'Kafka'): string {
  const [header = [], ...rows] = cellsOf(figures, kafkaName);
  const widths = header.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]): string => row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join('  ');
  const lines = [header, widths.map((width) => '-'.repeat(width)), ...rows].map((row) => line(row).trimEnd());
  return [...lines, ...footnotesOf(figures)].join('\n');
}

function formatAim({ value, bound, of }: Aim, { unit, limit }: Figure): string {
  const reference = of === 'kafka' ? 'Kafka' : (limit?.name ?? 'reference');
  const amount = value.toLocaleString('en-US');
  return `${bound === 'at least' ? '≥' : '≤'} ${amount} ${of === undefined ? unit : `× ${reference}`}`;
}

function ratio(value: number, reference: number): string {
  if (value > 0 && value / reference < 0.005) return '< 0.01';
  return Number.isFinite(value / reference) ? formatNumber(value / reference) : '';
}

export function formatValue(value: number, unit: string): string {
  return Number.isFinite(value) ? `${formatNumber(value)} ${unit}` : formatNumber(value);
}

export function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return 'not measured';
  if (value >= 100 || Number.isInteger(value)) return Math.round(value).toLocaleString('en-US');
  return value.toFixed(value >= 10 ? 1 : 2);
}

export function median(values: readonly number[]): number {
  return quantile(Float64Array.from(values).sort(), 0.5);
}

export function quantile(sorted: Float64Array, q: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))] ?? Number.NaN;
}
