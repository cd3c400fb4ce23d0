/**
 * The naming scheme of a metrics page:
 *
 * - `prometheus`: all metrics. Kafka's MBeans are named according to Strimzi's rules for jmx_exporter.
 * - `jmx`: Kafka's MBeans are named as jmx_exporter names them without rules. The kafka_exporter metrics are omitted.
 * - `exporter`: only the kafka_exporter metrics.
 */
export type Spelling = 'prometheus' | 'jmx' | 'exporter';

export const spellings: readonly Spelling[] = ['prometheus', 'jmx', 'exporter'];

export type MetricKind = 'counter' | 'gauge' | 'summary' | 'untyped';

/**
 * A metric name. A name that contains a colon is the equivalent Kafka MBean, followed by the attribute if that is not
 * the default: `kafka.server:type=ReplicaManager,name=LeaderCount`, `kafka.server:type=raft-metrics:current-epoch`.
 */
export type MetricName = string;

/** The components of an MBean name. */
export interface Bean {
  /** `kafka.server`. */
  readonly domain: string;
  readonly type: string;
  /** Undefined for MBeans whose attributes are their metrics. */
  readonly name: string | undefined;
  readonly attribute: string | undefined;
}

/** Returns undefined if the name is not an MBean name. */
export function parseBean(metric: MetricName): Bean | undefined {
  const [domain = '', properties, attribute] = metric.split(':');
  if (properties === undefined) return undefined;
  const [, type, , name] = /^type=([\w-]+)(,name=(\w+))?$/.exec(properties) ?? [];
  if (type === undefined) throw new TypeError(`${metric} is not the name of an MBean`);
  return { domain, type, name, attribute };
}

/** Whether kafka_exporter has a metric of this name. */
export function isExporterName(metric: MetricName): boolean {
  return metric.startsWith('kafka_');
}

/** Returns the name in Strimzi's scheme, or undefined for JVM MBeans, which have `jvm_…` metrics instead. */
export function prometheusName(metric: MetricName, kind: MetricKind): string | undefined {
  const bean = parseBean(metric);
  if (bean === undefined) return metric;
  if (!bean.domain.startsWith('kafka.')) return undefined;
  const { domain, name, attribute = '' } = bean;
  const type = bean.type.startsWith('raft-') ? bean.type.replaceAll('-', '') : bean.type;
  const start = `${domain}_${type}_`;
  if (name === undefined) return safe(start + attribute).toLowerCase();
  if (kind === 'counter') return safe(`${start}${name.replace(/PerSec$/, '')}_total`).toLowerCase();
  return safe(start + name.replace(/Percent$/, '_percent')).toLowerCase();
}

/** The name without the attribute in jmx_exporter's default spelling. */
export function jmxName({ domain, type }: Bean, attribute: string): string {
  return safe(`${domain}_${type}_${attribute}`);
}

function safe(name: string): string {
  return name.replaceAll(/\W/g, '_');
}
