import { jsonResponse, type Route, withheld } from '@naru/http';
import {
  Conditions,
  type ConditionsOptions,
  conditionTableOf,
  lasting,
  type Metrics,
  publishCondition,
  recentIncrease,
} from '@naru/observability';
import type { PolicyWatch } from '@naru/service-process';
import { isFailing, statusKeys, taskId } from '../storage/status-state.ts';
import type { Started } from './dispatch.ts';
import { WarningWatch } from './warning-watch.ts';

const rebalanceMsMax = 30_000;

/** Adds `/readyz`. The texts name no connector, because anonymous clients can read them. */
export function serveConditions(
  rest: { add(routes: readonly Route[]): void },
  { herder, views }: Started,
  metrics: Metrics,
  options: ConditionsOptions,
  policy: PolicyWatch,
): Pick<Conditions, 'close'> {
  const { clock } = options;
  const conditions = new Conditions(conditionTableOf('connect'), options);
  const fails = (name: string): boolean =>
    [statusKeys.connector(name), ...views.tasks(name).map((_, id) => statusKeys.task(taskId(name, id)))]
      .map((key) => views.state(key))
      .some((status) => isFailing(status) || status.trace !== undefined);
  conditions.inspect('connectors-failing', {
    trouble: () => {
      const count = [...herder.parts.config.connectors.keys()].filter(fails).length;
      return count === 0 ? undefined : `${count === 1 ? 'one connector is' : `${count} connectors are`} failing`;
    },
  });
  conditions.inspect('connector-standstill', {
    trouble: () => {
      const count = [...herder.parts.config.connectors.keys()].filter((name) => views.standstills(name)[0]).length;
      return count === 0
        ? undefined
        : `${count === 1 ? 'one connector makes' : `${count} connectors make`} no progress`;
    },
  });
  const warnings = new WarningWatch(herder);
  conditions.inspect('connector-warnings', warnings);
  metrics.gauge('naru_connect_connectors_with_warnings', 'Connectors that need an operator', () => warnings.count);
  metrics.table<readonly [string, number]>({
    labelNames: ['connector'],
    rows: () => warnings.gaps,
    labelsOf: ([name]) => [name],
    columns: [
      { name: 'naru_connect_gaps', kind: 'gauge', help: 'Gaps that are not dismissed', read: ([, gaps]) => gaps },
    ],
  });
  const isOutside = (): boolean => herder.isRebalancing || herder.round === undefined;
  conditions.inspect('worker-not-joined', lasting(isOutside, rebalanceMsMax, clock, 'a worker cannot join its group'));
  const skipped = metrics.reader('naru_connect_task_records_skipped_total');
  conditions.inspect('records-skipped', recentIncrease(skipped, clock, 'a connector has skipped records'));
  conditions.inspect('store-expires', { trouble: () => policy.problem });
  // The other conditions have metrics and alerts of their own.
  publishCondition(metrics, 'store-expires', () => policy.problem !== undefined);
  const handle: Route['handle'] = ({ mayReadNames }) => {
    const ready = herder.round !== undefined;
    const report = conditions
      .report()
      .map((each) => (each.name === 'store-expires' && !mayReadNames() ? { ...each, text: withheld } : each));
    return jsonResponse({ ready, conditions: report }, ready ? 200 : 503);
  };
  rest.add([{ method: 'GET', path: '/readyz', isPublic: true, handle }]);
  return conditions;
}
