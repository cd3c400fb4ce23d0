import type { RequestMetrics } from '../traffic/request-metrics.ts';
import type { ClientLimits } from './limits/client-limits.ts';
import type { QuotaEnforcer } from './limits/quota-enforcer.ts';
import type { RequestBudget } from './limits/request-budget.ts';

/** The resources that the connections of both protocols share. */
export interface SharedResources {
  readonly budget: RequestBudget;
  readonly requests: RequestMetrics;
  /** Undefined for inter-broker requests, which have no quotas. */
  readonly quotas: QuotaEnforcer | undefined;
  /** Undefined for inter-broker requests, which never wait for client requests. */
  readonly clientLimits?: ClientLimits | undefined;
}
