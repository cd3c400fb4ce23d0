import type { Column, Metrics } from '@naru/observability';
import type { Supervisor } from './supervisor.ts';
import { counter } from './task.ts';

const states = ['UNASSIGNED', 'RUNNING', 'PAUSED', 'RESTARTING', 'FAILED'] as const;

const counters: Partial<Record<keyof typeof counter, readonly [name: string, help: string]>> = {
  read: ['records_read', 'Records that a source has yielded or a sink has consumed'],
  written: ['records_written', 'Records that the brokers have acknowledged to a source, or that a sink has accepted'],
  errors: ['record_errors', 'Records that could not be converted, transformed or written'],
  skipped: ['records_skipped', 'Records that were skipped because of errors.tolerance'],
  retries: ['retries', 'Calls that were repeated after a transient failure'],
  deadLetters: ['dead_letters', 'Records that were written to the dead letter queue'],
  commits: ['commits', 'Successful commits of offsets'],
};

/** Registers the metrics of the tasks on this worker. */
export function registerTaskMetrics(metrics: Metrics, tasks: ReadonlySet<Supervisor>): void {
  for (const state of states) {
    const count = (): number => [...tasks].filter(({ status }) => status.state === state).length;
    metrics.gauge('naru_connect_tasks', 'Tasks on this worker by state', count, { state: state.toLowerCase() });
  }
  const columns: Column<Supervisor>[] = [
    ...Object.entries(counters).map(([key, [name, help]]): Column<Supervisor> => {
      const index = counter[key as keyof typeof counter];
      return {
        name: `naru_connect_task_${name}_total`,
        kind: 'counter',
        help,
        read: ({ spec }) => spec.counters[index],
      };
    }),
    {
      name: 'naru_connect_task_restarts_total',
      kind: 'counter',
      help: 'Restarts after a failure',
      read: ({ restarts }) => restarts,
    },
    {
      name: 'naru_connect_task_failing',
      kind: 'gauge',
      help: '1 while the task is failed, restarting or retrying',
      read: ({ status }) => (status.trace === undefined ? 0 : 1),
    },
    {
      name: 'naru_connect_task_standstill',
      kind: 'gauge',
      help: '1 while records wait and the offsets of the task do not advance',
      read: ({ status }) => (status.standstill === undefined ? 0 : 1),
    },
  ];
  const ownGauges = (): Column<Supervisor>[] =>
    [...new Set([...tasks].flatMap(({ gauges }) => [...gauges.keys()]))].map((name) => ({
      name: `naru_connect_task_${name}`,
      kind: 'gauge',
      help: 'A gauge that the connector sets',
      read: ({ gauges }) => gauges.get(name),
    }));
  metrics.table<Supervisor>({
    labelNames: ['connector', 'task'],
    rows: () => tasks,
    labelsOf: ({ spec }) => [spec.connector, String(spec.task)],
    get columns() {
      return [...columns, ...ownGauges()];
    },
  });
}
