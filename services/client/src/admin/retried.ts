import { sleep } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { errorFromRpc } from '../errors-from-wire.ts';

/** Retries the attempt after transient errors, until the deadline. */
export async function retried<Result>(
  cluster: Cluster,
  deadlineMs: number,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (cause) {
      const error = errorFromRpc(cause);
      const pauseMs = cluster.retryPauseMs(count, error);
      const isLate = cluster.nowMs() + pauseMs >= deadlineMs;
      if (!error.retriable || isLate || cluster.isClosed) throw error;
      cluster.metadata.requestRefresh();
      await sleep(cluster.runtime.timers, pauseMs);
    }
  }
}
