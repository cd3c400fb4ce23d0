import type { Distribution } from './distribution.ts';
import type { Meter } from './meter.ts';
import {
  type Bean,
  isExporterName,
  jmxName,
  type MetricKind,
  type MetricName,
  parseBean,
  prometheusName,
  type Spelling,
} from './metric-name.ts';

/** The value of a series: a number, an event count with its rate, or a distribution. */
export type Reading = number | Pick<Meter, 'value' | 'perSecond'> | Distribution;

/** The properties shared by all series of a metric. */
export interface Metric {
  readonly name: MetricName;
  readonly kind: MetricKind;
  readonly help: string;
  /** Observations are divided by it, for example by 1,000 to show milliseconds as seconds. Default 1. */
  readonly divisor?: number;
}

const quantiles = [0.5, 0.75, 0.95, 0.98, 0.99, 0.999];
/** The quantile labels in the format of jmx_exporter. */
const quantileLabels = ['0.50', '0.75', '0.95', '0.98', '0.99', '0.999'];
const percentileAttributes = ['50th', '75th', '95th', '98th', '99th', '999th'].map((each) => `${each}Percentile`);

/** Writes one series. `labels` does not include the braces. */
export type SeriesWriter = (labels: string, reading: Reading) => void;

/** Concatenated lines occupy several times their length in the heap, so they are encoded in chunks of this length. */
const chunkLength = 16_384;

/** The lines of one metric. */
interface Lines {
  readonly head: string;
  readonly chunks: Buffer[];
  rest: string;
}

export interface PageOptions {
  readonly spelling?: Spelling | undefined;
  /** Selects series by their labels. */
  readonly includes?: ((labels: string) => boolean) | undefined;
}

/** A page in the Prometheus text format (version 0.0.4), in one of the naming schemes. */
export class Page {
  readonly #spelling: Spelling;
  readonly #includes: PageOptions['includes'];
  /** The lines of each metric. The format requires them to be contiguous. */
  readonly #metrics = new Map<string, Lines>();

  constructor({ spelling = 'prometheus', includes }: PageOptions) {
    this.#spelling = spelling;
    this.#includes = includes;
  }

  get chunks(): Buffer[] {
    return [...this.#metrics.values()].flatMap(({ head, chunks, rest }) =>
      chunks.length === 0 && rest === '' ? [] : [Buffer.from(head), ...chunks, Buffer.from(rest)],
    );
  }

  includes(labels: string): boolean {
    return this.#includes?.(labels) ?? true;
  }

  /** Returns undefined if the naming scheme does not include the metric. */
  writerOf(metric: Metric): SeriesWriter | undefined {
    const isExporters = isExporterName(metric.name);
    if (this.#spelling === 'jmx' ? isExporters : this.#spelling === 'exporter' && !isExporters) return undefined;
    const bean = this.#spelling === 'jmx' ? parseBean(metric.name) : undefined;
    if (bean !== undefined) return this.#beanWriter(metric, bean);
    const name = prometheusName(metric.name, metric.kind);
    return name === undefined ? undefined : this.#plainWriter(metric, name);
  }

  #plainWriter({ kind, help, divisor = 1 }: Metric, name: string): SeriesWriter {
    const lines = this.#metric(name, kind, help);
    return (labels, reading) => {
      if (typeof reading === 'number') append(lines, name, labels, reading);
      else if ('perSecond' in reading) append(lines, name, labels, reading.value);
      else {
        const separator = labels === '' ? '' : ',';
        for (const [i, value] of reading.quantiles(quantiles).entries())
          append(lines, name, `${labels}${separator}quantile="${quantileLabels[i]}"`, rounded(value / divisor));
        append(lines, `${name}_sum`, labels, reading.sum / divisor);
        append(lines, `${name}_count`, labels, reading.count);
      }
    };
  }

  #beanWriter({ kind }: Metric, bean: Bean): SeriesWriter {
    const nameLabel = bean.name === undefined ? '' : `name="${bean.name}"`;
    const add = (attribute: string, labels: string, value: number): void => {
      const name = jmxName(bean, attribute);
      const help = `${attribute} of the MBeans ${bean.domain}:type=${bean.type}`;
      const separator = labels === '' || nameLabel === '' ? '' : ',';
      append(this.#metric(name, 'untyped', help), name, nameLabel + separator + labels, value);
    };
    return (labels, reading) => {
      if (typeof reading === 'number') add(bean.attribute ?? (kind === 'counter' ? 'Count' : 'Value'), labels, reading);
      else if ('perSecond' in reading) {
        add('Count', labels, reading.value);
        add('OneMinuteRate', labels, reading.perSecond);
      } else {
        add('Count', labels, reading.count);
        add('Mean', labels, reading.mean);
        for (const [i, value] of reading.quantiles(quantiles).entries())
          add(percentileAttributes[i] as string, labels, rounded(value));
      }
    };
  }

  #metric(name: string, kind: MetricKind, help: string): Lines {
    const known = this.#metrics.get(name);
    if (known !== undefined) return known;
    const text = help.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
    const metric = { head: `# HELP ${name} ${text}\n# TYPE ${name} ${kind}\n`, chunks: [], rest: '' };
    this.#metrics.set(name, metric);
    return metric;
  }
}

function append(lines: Lines, name: string, labels: string, value: number): void {
  lines.rest += labels === '' ? `${name} ${valueText(value)}\n` : `${name}{${labels}} ${valueText(value)}\n`;
  if (lines.rest.length < chunkLength) return;
  lines.chunks.push(Buffer.from(lines.rest));
  lines.rest = '';
}

/** Rounds to the precision of the percentiles. */
function rounded(value: number): number {
  return Number(value.toPrecision(3));
}

function valueText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  if (Number.isNaN(value)) return 'NaN';
  return value > 0 ? '+Inf' : '-Inf';
}

/** Formats labels as `a="1",b="2"`. Labels without a value are omitted. */
export function labelText(names: readonly string[], values: readonly (string | undefined)[]): string {
  let text = '';
  for (const [i, name] of names.entries()) {
    const value = values[i];
    if (value !== undefined) text += `${text === '' ? '' : ','}${name}="${escapeLabel(value)}"`;
  }
  return text;
}

/**
 * Label values contain names chosen by clients. The format can escape no control character except the line feed, so the
 * others are written as visible text such as `\x1b`, which cannot affect the reader's terminal.
 */
function escapeLabel(value: string): string {
  if (!/[\\"\p{Cc}]/u.test(value)) return value;
  return value
    .replace(/[\\"]/g, '\\$&')
    .replace(/\n/g, '\\n')
    .replace(/\p{Cc}/gu, (control) => `\\\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`);
}
