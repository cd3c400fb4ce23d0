import { expect, test } from 'vitest';
import { Distribution } from './distribution.ts';
import { Meter } from './meter.ts';
import type { Spelling } from './metric-name.ts';
import { Metrics, tickMs } from './metrics.ts';

/** The lines of a page, without the metrics of the registry itself. */
function linesOf(metrics: Metrics, spelling?: Spelling): readonly string[] {
  const lines = metrics.format(spelling).trim().split('\n');
  return lines.filter((line) => !line.includes('naru_metrics_'));
}

/** The series only. */
function seriesOf(metrics: Metrics, spelling?: Spelling): readonly string[] {
  return linesOf(metrics, spelling).filter((line) => !line.startsWith('#'));
}

test("prints Prometheus' text format with escaped labels", () => {
  const metrics = new Metrics();
  const requests = metrics.counter('requests_total', 'Requests\nserved', { api: 'a"b\\c\n' });
  metrics.gauge('leaders', 'Leaders', () => 3);
  metrics.gauge('missing', 'Nothing to report', () => undefined);
  requests.add();
  requests.add(2);
  expect(linesOf(metrics)).toEqual([
    '# HELP requests_total Requests\\nserved',
    '# TYPE requests_total counter',
    'requests_total{api="a\\"b\\\\c\\n"} 3',
    '# HELP leaders Leaders',
    '# TYPE leaders gauge',
    'leaders 3',
  ]);
});

test("names Kafka's MBeans as Strimzi's rules and as jmx_exporter do", () => {
  const metrics = new Metrics();
  metrics.counter('kafka.server:type=ReplicaManager,name=IsrShrinksPerSec', '').add(30);
  metrics.gauge('kafka.server:type=ReplicaManager,name=LeaderCount', '', () => 3);
  metrics.gauge(
    'kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent:OneMinuteRate',
    '',
    () => 1,
  );
  metrics.gauge('kafka.server:type=raft-metrics:current-epoch', '', () => 7);
  metrics.gauge('kafka.server:type=socket-server-metrics:connection-count', '', () => 2, { listener: 'PLAINTEXT' });
  metrics.gauge('java.lang:type=Threading:ThreadCount', '', () => 9);
  expect(seriesOf(metrics)).toEqual([
    'kafka_server_replicamanager_isrshrinks_total 30',
    'kafka_server_replicamanager_leadercount 3',
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent 1',
    'kafka_server_raftmetrics_current_epoch 7',
    'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT"} 2',
  ]);
  metrics.tick(tickMs);
  expect(seriesOf(metrics, 'jmx')).toEqual([
    'kafka_server_ReplicaManager_Count{name="IsrShrinksPerSec"} 30',
    'kafka_server_ReplicaManager_OneMinuteRate{name="IsrShrinksPerSec"} 6',
    'kafka_server_ReplicaManager_Value{name="LeaderCount"} 3',
    'kafka_server_KafkaRequestHandlerPool_OneMinuteRate{name="RequestHandlerAvgIdlePercent"} 1',
    'kafka_server_raft_metrics_current_epoch 7',
    'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT"} 2',
    'java_lang_Threading_ThreadCount 9',
  ]);
});

test('a page can have only the names of one exporter', () => {
  const metrics = new Metrics();
  metrics.gauge('kafka_brokers', '', () => 3);
  metrics.gauge('naru_connections', '', () => 5);
  metrics.gauge('kafka.server:type=ReplicaManager,name=LeaderCount', '', () => 4);
  expect(seriesOf(metrics)).toHaveLength(3);
  expect(seriesOf(metrics, 'exporter')).toEqual(['kafka_brokers 3']);
  expect(seriesOf(metrics, 'jmx')).toEqual([
    'naru_connections 5',
    'kafka_server_ReplicaManager_Value{name="LeaderCount"} 4',
  ]);
});

test('times are a summary in one spelling, and percentiles with a mean in the other', () => {
  const metrics = new Metrics();
  const name = 'kafka.network:type=RequestMetrics,name=TotalTimeMs';
  const times = metrics.distribution(name, 'Time');
  metrics.distribution('time_seconds', 'The same time', 1_000, times);
  for (const ms of [1, 1, 1, 1, 1, 1, 1, 1, 1, 1000]) times.observe(ms);
  const series = seriesOf(metrics);
  expect(series).toContain('kafka_network_requestmetrics_totaltimems_count 10');
  expect(series).toContain('kafka_network_requestmetrics_totaltimems_sum 1009');
  expect(series).toContain('time_seconds_sum 1.009');
  expect(series.find((line) => line.includes('totaltimems{quantile="0.50"}'))).toMatch(/ (0\.9|1\.0)\d*$/);
  expect(series.find((line) => line.includes('totaltimems{quantile="0.99"}'))).toMatch(/ (9[5-9]\d|10[0-4]\d)$/);
  const beans = seriesOf(metrics, 'jmx');
  expect(beans).toContain('kafka_network_RequestMetrics_Mean{name="TotalTimeMs"} 100.9');
  expect(beans.find((line) => line.startsWith('kafka_network_RequestMetrics_95thPercentile'))).toMatch(/ \d{3,4}$/);
});

test('rows of a table come and go; those beyond the limit are summed up under one label', () => {
  const metrics = new Metrics();
  let topics = [1, 2, 3, 4].map((id) => ({ name: `t${id}`, bytes: new Meter(), id }));
  metrics.table({
    labelNames: ['topic', 'partition'],
    rows: () => topics,
    labelsOf: ({ name }) => [name, '0'],
    rowsMax: 2,
    columns: [
      {
        name: 'kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec',
        kind: 'counter',
        help: '',
        read: (t) => t.bytes,
      },
      { name: 'leader', kind: 'gauge', help: '', isSummable: false, read: ({ id }) => id },
    ],
  });
  for (const { bytes, id } of topics) bytes.add(id * 10);
  const bytesIn = 'kafka_server_brokertopicmetrics_bytesin_total';
  expect(seriesOf(metrics)).toEqual([
    `${bytesIn}{topic="t1",partition="0"} 10`,
    `${bytesIn}{topic="t2",partition="0"} 20`,
    `${bytesIn}{topic="(others)"} 70`,
    'leader{topic="t1",partition="0"} 1',
    'leader{topic="t2",partition="0"} 2',
  ]);
  expect(metrics.format()).toContain('naru_metrics_summed_up 2');
  topics = topics.slice(1, 2);
  expect(seriesOf(metrics)).toEqual([`${bytesIn}{topic="t2",partition="0"} 20`, 'leader{topic="t2",partition="0"} 2']);
});

test('a scrape waits for values that take time', async () => {
  const metrics = new Metrics();
  let lag = 0;
  metrics.beforeScrape(async () => {
    lag = await Promise.resolve(5);
  });
  metrics.gauge('lag', '', () => lag);
  expect((await metrics.scrape()).join('')).toContain('\nlag 5\n');
});

test('a series is registered once', () => {
  const metrics = new Metrics();
  metrics.gauge('size', 'Size', () => 1, { topic: 't' });
  expect(() => metrics.gauge('size', 'Size', () => 1, { topic: 't' })).toThrow('registered twice');
});

test('the rate is that of the last minute', () => {
  const meter = new Meter();
  let nowMs = 0;
  const run = (seconds: number, perSecond: number): void => {
    for (const endMs = nowMs + seconds * 1_000; nowMs < endMs; ) {
      nowMs += tickMs;
      meter.add((perSecond * tickMs) / 1_000);
      meter.tick(nowMs, tickMs);
      // Two columns that show the same meter.
      meter.tick(nowMs, tickMs);
    }
  };
  run(60, 100);
  expect(meter.perSecond).toBeCloseTo(100);
  run(60, 0);
  expect(meter.perSecond).toBeCloseTo(100 / Math.E);
  run(600, 20);
  expect(meter.perSecond).toBeCloseTo(20, 1);
  expect(meter.value).toBe(60 * 100 + 600 * 20);
});

test('percentiles are within 5 % over eight orders of magnitude', () => {
  const exponents = [-3, 0, 3, 4];
  for (const exponent of exponents) {
    const times = new Distribution();
    for (let i = 1; i <= 1_000; i++) times.observe(i * 10 ** exponent);
    const qs = [0.01, 0.5, 0.95, 0.999];
    for (const [i, value] of times.quantiles(qs).entries())
      expect(Math.abs(value / ((qs[i] as number) * 1_000 * 10 ** exponent) - 1)).toBeLessThan(0.05);
  }
});

test('percentiles forget: a slow minute is gone after some fast ones, and nothing is left of an idle hour', () => {
  const times = new Distribution();
  for (let i = 0; i < 100; i++) times.observe(1_000);
  for (let nowMs = tickMs; nowMs <= 600_000; nowMs += tickMs) {
    for (let i = 0; i < 10; i++) times.observe(1);
    times.tick(nowMs, tickMs);
  }
  expect(times.quantiles([0.99])[0]).toBeLessThan(1.1);
  expect(times.mean).toBeCloseTo(1, 0);
  times.tick(4_000_000, 3_400_000);
  expect([times.mean, ...times.quantiles([0.5, 1])]).toEqual([0, 0, 0]);
  expect(times.count).toBe(100 + 1_200);
});

test('control characters in labels become visible text', () => {
  const metrics = new Metrics();
  metrics.counter('commits_total', 'Commits', { group: 'a\r\x1b[2J\x9b' }).add();
  expect(linesOf(metrics)).toContain(String.raw`commits_total{group="a\\x0d\\x1b[2J\\x9b"} 1`);
});
