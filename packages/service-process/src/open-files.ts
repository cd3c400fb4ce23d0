import type { Logger, Metrics } from '@naru/observability';
import { type DescriptorBudget, type Runtime, withDescriptorBudget } from '@naru/runtime';
import { openFilesLimit } from '@naru/runtime/node';

/** The interval at which the process limit is read again, because `prlimit` can change it. */
const checkIntervalMs = 1_000;

/**
 * Gives the runtime a budget of file descriptors: the limit of the process, or `max.open.files` if that is lower. The
 * budget follows the limit until `stop` is called.
 */
export function budgetOpenFiles(
  machine: Runtime,
  configured: number | undefined,
  { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
): { readonly runtime: Runtime; stop(): void } {
  const limitOr = (known: number): number =>
    Math.min(openFilesLimit() ?? known, configured ?? Number.POSITIVE_INFINITY);
  const runtime = withDescriptorBudget(machine, limitOr(Number.POSITIVE_INFINITY));
  const budget = runtime.descriptors;
  const report = (): void => {
    const { limit, shares } = budget;
    logger.info({ limit, ...shares }, 'set the file descriptor budget');
    if (configured === undefined || configured <= limit) return;
    logger.warn({ configured, limit }, 'max.open.files is above the limit of this process, which applies instead');
  };
  const check = (): void => {
    const limit = limitOr(budget.limit);
    if (limit !== budget.limit) {
      budget.limit = limit;
      report();
    }
    timer = machine.timers.after(checkIntervalMs, check);
  };
  let timer = machine.timers.after(checkIntervalMs, check);
  report();
  registerMetrics(metrics, budget);
  return { runtime, stop: () => timer.cancel() };
}

function registerMetrics(metrics: Metrics, budget: DescriptorBudget): void {
  const shares = [
    { share: 'files', counted: budget.files, max: () => budget.shares.files },
    { share: 'connections', counted: budget.listeners, max: () => budget.shares.clients + budget.shares.peers },
    { share: 'http', counted: budget.http, max: () => budget.shares.http },
  ];
  for (const { share, counted, max } of shares) {
    metrics.gauge('naru_descriptors_used', 'File descriptors in use, by share', () => counted.count, { share });
    metrics.gauge('naru_descriptors_max', 'File descriptor limit, by share', max, { share });
  }
  metrics.total(
    'naru_descriptors_refused_connections_total',
    'Connections that were refused or closed for lack of file descriptors',
    () => budget.refusedCount,
  );
  metrics.total(
    'naru_descriptors_reopened_files_total',
    'Files that were reopened after their descriptor had been released for another file',
    () => budget.files.reopenedCount,
  );
}
