import type { Condition } from '@naru/observability';

const timeoutMs = 2_000;
/** The `date` header of a response has a resolution of one second, and a busy server updates it slightly late. */
const dateStepMs = 1_000;
const dateDelayMs = 500;

export interface HealthResponse {
  readonly conditions: readonly Pick<Condition, 'name' | 'severity' | 'text'>[];
  /**
   * The minimum amount by which the node's clock is ahead of this machine's clock. The value is negative if the node's
   * clock is behind, and 0 if the clocks may be equal.
   */
  readonly skewMs: number;
}

/**
 * Queries the HTTP port of a node. Returns undefined if there is no response, or if the response is not from a node.
 */
export async function healthAt(address: string): Promise<HealthResponse | undefined> {
  const sentMs = Date.now();
  try {
    const response = await fetch(`http://${address}/readyz`, {
      headers: { accept: 'application/json' },
      signal: AbortSignal.timeout(timeoutMs),
    });
    const receivedMs = Date.now();
    const { conditions } = (await response.json()) as HealthResponse;
    const dateMs = Date.parse(response.headers.get('date') ?? '');
    if (!Array.isArray(conditions) || Number.isNaN(dateMs)) return undefined;
    return { conditions, skewMs: leastSkew(dateMs, sentMs, receivedMs) };
  } catch {
    return undefined;
  }
}

/** The node read its clock between `sentMs` and `receivedMs`, and reported the time with a known maximum error. */
export function leastSkew(dateMs: number, sentMs: number, receivedMs: number): number {
  const latestMs = dateMs + dateStepMs + dateDelayMs;
  if (latestMs < sentMs) return latestMs - sentMs;
  return Math.max(0, dateMs - receivedMs);
}
