import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { partitionsPerTopicMax } from '../../controller/core/topic-replicas.ts';
import { type CreationLimits, topicsPerRequestMax } from './admin-dependencies.ts';

/**
 * Rejects an entire request that would create too many partitions, before it reaches the controller. `counts` contains
 * the number of new partitions of each topic. Invalid numbers are ignored, because the controller rejects those topics
 * without doing any work.
 */
export function creationRefusal(counts: readonly number[], limits: CreationLimits | undefined): Refusal | undefined {
  if (limits === undefined) return undefined;
  const fix = 'Nothing was created. Split the request.';
  if (counts.length > topicsPerRequestMax) {
    return refuse('POLICY_VIOLATION', `The request has more than ${topicsPerRequestMax} topics. ${fix}`);
  }
  const total = counts.reduce((sum, count) => sum + (count > 0 && count <= partitionsPerTopicMax ? count : 0), 0);
  if (total <= limits.partitionsMax) return undefined;
  const cause = `The request has ${total} new partitions, more than request.max.new.partitions (${limits.partitionsMax}).`;
  return refuse('POLICY_VIOLATION', `${cause} ${fix}`);
}
