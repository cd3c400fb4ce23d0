import { type HttpResponse, jsonResponse } from '@naru/http';
import type { Metrics } from '@naru/observability';
import { isFailing, statusKeys } from '../storage/status-state.ts';
import type { Started } from './dispatch.ts';

/** Failed tasks do not change the status, because a load balancer would then hide the API that can repair them. */
export function health(started: Started | undefined): HttpResponse {
  if (started === undefined) return jsonResponse({ status: 'starting', message: 'Worker is still starting up.' }, 503);
  const { round, tasks } = started.herder;
  if (round === undefined) {
    return jsonResponse(
      { status: 'unhealthy', message: 'Worker is not a member of its group and runs no tasks.' },
      500,
    );
  }
  const message = 'Worker has completed startup and is ready to handle requests.';
  return jsonResponse({ status: 'healthy', message, failed_tasks: tasks.statuses.filter(isFailing).length });
}

export function registerHerderMetrics(metrics: Metrics, { herder, views }: Started): void {
  // Only the leader counts connectors, so that the sum over all workers is correct.
  const connectors = (): string[] => (herder.leader === undefined ? [] : [...herder.parts.config.connectors.keys()]);
  const failed = (): string[] => connectors().filter((name) => isFailing(views.state(statusKeys.connector(name))));
  metrics.gauge('naru_connect_connectors', 'Connectors of the group, on its leader', () => connectors().length);
  metrics.gauge('naru_connect_failed_connectors', 'Connectors that cannot create their tasks', () => failed().length);
  metrics.gauge('naru_connect_workers', 'Members of the group', () => herder.round?.workerIds.length ?? 0);
  metrics.gauge('naru_connect_leader', '1 if this worker is the leader', () => Number(herder.leader !== undefined));
  metrics.gauge('naru_connect_rebalancing', '1 during a rebalance', () => Number(herder.isRebalancing));
  metrics.total('naru_connect_rebalances_total', 'Completed rebalances', () => herder.rebalances);
}
