import type { Column, Metrics } from '@naru/observability';
import type { QuotaEnforcer } from '../../listeners/limits/quota-enforcer.ts';
import type { LedgerEntry, QuotaLedger } from '../../security/quotas/quota-ledger.ts';

/** The maximum number of accounts with their own series, for each quota type. */
const quotaSeriesMax = 1_000;

/** The usage and the throttle time of clients that have a quota. */
export function registerQuotaMetrics(metrics: Metrics, { quotas, throttles }: QuotaEnforcer): void {
  const bytes = 'Bytes per second of a user or client id with a quota';
  register(metrics, quotas.produce, 'Produce', ['byte-rate', `${bytes}, from its producers`]);
  register(metrics, quotas.fetch, 'Fetch', ['byte-rate', `${bytes}, to its consumers`]);
  const time = 'Time in which requests of a user or client id with a quota keep the broker busy, ms per second';
  register(metrics, quotas.request, 'Request', ['request-time', time]);
  const mutations = 'Partitions that a user or client id with a quota creates and deletes, per second';
  register(metrics, quotas.mutation, 'ControllerMutation', ['mutation-rate', mutations]);
  metrics.gauge(
    'naru_throttled_connections',
    'Connections and streams that are not read because their client has exceeded a quota',
    () => throttles.count,
  );
}

function register(
  metrics: Metrics,
  ledger: QuotaLedger,
  type: string,
  [attribute, help]: readonly [attribute: string, help: string],
): void {
  const columns: readonly Column<LedgerEntry>[] = [
    { name: `kafka.server:type=${type}:${attribute}`, kind: 'gauge', help, read: (entry) => ledger.rateOf(entry) },
    {
      name: `kafka.server:type=${type}:throttle-time`,
      kind: 'gauge',
      help: 'Mean time for which the client is throttled when it exceeds the quota, ms',
      isSummable: false,
      read: (entry) => ledger.throttleMsOf(entry),
    },
  ];
  metrics.table({
    labelNames: ['user', 'client_id'],
    rows: () => ledger.entries,
    labelsOf: ({ user, clientId }) => [user || undefined, clientId || undefined],
    rowsMax: quotaSeriesMax,
    columns,
  });
}
