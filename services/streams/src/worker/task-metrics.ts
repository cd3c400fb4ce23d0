import { type Metric, metricsOf, timings } from '../metrics/metric.ts';
import type { ActiveTask } from './active-task.ts';
import type { Restoration } from './restoration.ts';

export function activeTaskMetrics(thread: Metric['tags'], active: ActiveTask): Metric[] {
  const { id, task, state, sensors, inputs, isStuck } = active;
  const tags = { ...thread, 'task-id': id };
  return [
    ...metricsOf('stream-task-metrics', tags, {
      ...timings('process', sensors.process),
      'record-lateness-max': sensors.lateness.read().max,
      'record-e2e-latency-max': sensors.endToEnd.read().max,
      'dropped-records-total': task.droppedRecords,
      'active-buffer-count': inputs.reduce((sum, { length }) => sum + length, 0),
      'records-lag': inputs.reduce((sum, { lag = 0 }) => sum + lag, 0),
      'restore-remaining-records-total': 0,
      stuck: Number(isStuck),
    }),
    ...metricsOf('stream-state-metrics', tags, { 'uncommitted-bytes': state.uncommittedBytes }),
    ...metricsOf('stream-record-cache-metrics', tags, { 'cache-size-bytes-total': state.cacheBytes }),
    ...[...task.running.nodes.values()].flatMap(({ name, processedRecords }) =>
      metricsOf(
        'stream-processor-node-metrics',
        { ...tags, 'processor-node-id': name },
        { 'process-total': processedRecords },
      ),
    ),
  ];
}

export function restorationMetrics(thread: Metric['tags'], { parts, changelogs = [] }: Restoration): Metric[] {
  const done = changelogs.reduce((sum, { start, position }) => sum + position - start, 0);
  const left = changelogs.reduce((sum, { position, end }) => sum + Math.max(0, end - position), 0);
  const values: Record<string, number> =
    parts.kind === 'standby'
      ? { 'update-total': done }
      : { 'restore-total': done, 'restore-remaining-records-total': left };
  return metricsOf('stream-task-metrics', { ...thread, 'task-id': parts.taskId }, values);
}
