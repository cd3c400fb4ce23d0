import { groupBy } from '@naru/runtime';
import type { Sensor } from './sensor.ts';

/** A metric of a running application. Groups, names and tags are the same as in Kafka Streams. */
export interface Metric {
  readonly group: string;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly value: number;
}

export function metricsOf(group: string, tags: Metric['tags'], values: Readonly<Record<string, number>>): Metric[] {
  return Object.entries(values).map(([name, value]) => ({ group, name, tags, value }));
}

/** Returns the four metrics of a timed operation, such as `commit`. */
export function timings(name: string, sensor: Sensor): Record<string, number> {
  const { rate, avg, max } = sensor.read();
  return {
    [`${name}-total`]: sensor.total,
    [`${name}-rate`]: rate,
    [`${name}-latency-avg`]: avg,
    [`${name}-latency-max`]: max,
  };
}

/** Formats metrics for Prometheus: `kafka_stream_thread_process_total{thread_id="…"} 5`. */
export function prometheusText(metrics: readonly Metric[]): string {
  const identifier = (text: string): string => text.replace(/\W/g, '_');
  const quoted = (text: string): string => `"${text.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
  const families = groupBy(metrics, ({ group, name }) => identifier(`kafka-${group.replace(/metrics$/, '')}${name}`));
  const lines = [...families].flatMap(([family, members]) => [
    `# TYPE ${family} ${family.endsWith('_total') && !/remaining|size/.test(family) ? 'counter' : 'gauge'}`,
    ...members.map(({ tags, value }) => {
      const labels = Object.entries(tags).map(([tag, text]) => `${identifier(tag)}=${quoted(text)}`);
      return `${family}{${labels.join(',')}} ${value}`;
    }),
  ]);
  return `${lines.join('\n')}\n`;
}
