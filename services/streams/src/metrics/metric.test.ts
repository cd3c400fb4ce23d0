import { expect, test } from 'vitest';
import { metricsOf, prometheusText, timings } from './metric.ts';
import { Sensor } from './sensor.ts';

test('a sensor discards samples older than a minute, except its total', () => {
  let nowMs = 0;
  const sensor = new Sensor(() => nowMs);
  sensor.record(9, 20);
  nowMs = 40_000;
  sensor.record(1, 60);
  expect(sensor.read()).toEqual({ rate: 2, avg: 3, max: 9 });
  nowMs = 60_000;
  expect(sensor.read()).toEqual({ rate: 2, avg: 1, max: 1 });
  nowMs = 600_000;
  expect(Object.values(timings('commit', sensor))).toEqual([80, 0, 0, 0]);
});

test('names of operators stay text for Prometheus', () => {
  const metrics = metricsOf('stream-task-metrics', { 'node-id': 'a"}\n\\' }, { 'process-total': 5 });
  expect(prometheusText(metrics)).toBe(
    '# TYPE kafka_stream_task_process_total counter\nkafka_stream_task_process_total{node_id="a\\"}\\n\\\\"} 5\n',
  );
});
