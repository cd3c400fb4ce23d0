import type { RequestMetrics } from '../observability/traffic/request-metrics.ts';
import type { ClientLimits } from './limits/client-limits.ts';
import type { QuotaEnforcer } from './limits/quota-enforcer.ts';
import type { RequestBudget } from './limits/request-budget.ts';

/** What the connections of both protocols share. */
export interface SharedResources {
  readonly budget: RequestBudget;
  readonly requests: RequestMetrics;
  /** Undefined for brokers, which have no quotas. */
  readonly quotas: QuotaEnforcer | undefined;
  /** Undefined for brokers, whose requests never wait for those of clients. */
  readonly clientLimits?: ClientLimits | undefined;
}
