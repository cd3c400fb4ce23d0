import type { shares } from '@naru/rpc';
import { notAcquired, type ShareError } from './core/share-rules.ts';
import type { ShareState } from './core/share-state.ts';
import type { SharePartition } from './share-partition.ts';

/** Clients repeat their request after this error. */
const discarded: ShareError = {
  error: 'COORDINATOR_LOAD_IN_PROGRESS',
  message: 'The leader is loading the state of the group again.',
};

export async function listDeadJobs(
  shared: SharePartition,
  { fromOffset, maxJobs, offsets, diedSinceMs }: shares.ListDeadJobsRequest,
): Promise<Pick<shares.ListDeadJobsResponse, 'jobs' | 'endOffset'> | ShareError> {
  const state = await confirmedState(shared);
  if ('error' in state) return state;
  const wanted = new Set(offsets);
  const sinceSeconds = Math.floor(diedSinceMs / 1_000);
  const found = state.deadJobs.list(
    Math.max(fromOffset, shared.partition.confirmedStartOffset),
    maxJobs,
    ({ offset, diedAtSeconds }) => diedAtSeconds >= sinceSeconds && (wanted.size === 0 || wanted.has(offset)),
  );
  const jobs = found.map(({ offset, cause, deliveryCount, hasLetter, diedAtSeconds }) => {
    return { offset, isExhausted: cause === 'exhausted', deliveryCount, hasLetter, diedAtMs: diedAtSeconds * 1_000 };
  });
  // The list omits the jobs of a retry that is not replicated yet, which the next leader would still find dead.
  const stored = state.hasChanges || shared.store.isBusy ? await confirmedState(shared) : state;
  return 'error' in stored ? stored : { jobs, endOffset: state.nextOffset };
}

/** Succeeds when the retry is replicated. After an error, each job is either requeued or still dead (Q8). */
export async function retryDeadJobs(
  shared: SharePartition,
  offsets: readonly number[],
): Promise<ShareError | undefined> {
  const remaining = new Set(offsets);
  let state = await confirmedState(shared);
  for (let isComplete = false; !isComplete && !('error' in state); ) {
    isComplete = state.retry(remaining);
    state = await confirmedState(shared);
  }
  return 'error' in state ? state : undefined;
}

/** Waits for a call to the coordinator, which stores all changes so far and proves that the state is current. */
async function confirmedState(shared: SharePartition): Promise<ShareState | ShareError> {
  const { store } = shared;
  if (shared.closed !== undefined) return shared.closed.error ?? discarded;
  const failure = await new Promise<ShareError | undefined>((resolve) => store.whenDone(shared.check(), resolve));
  if (failure !== undefined && failure.error !== notAcquired.error) return failure;
  return shared.state ?? discarded;
}
