import type { Cluster } from '../cluster/cluster.ts';
import type { OffsetToCommit } from '../committed-offset.ts';
import { CommitFailedError } from '../errors.ts';
import type { PartitionState } from './partition-state.ts';

interface Parts<K, V> {
  readonly begin: (state: PartitionState<K, V>, reason: string) => void;
  readonly drop: (state: PartitionState<K, V>) => void;
  readonly loadCommitted: () => void;
}

/**
 * An offset is meaningful only in the topic from which it was read. If the metadata shows a different topic id under
 * the same name, the topic was deleted and re-created, and the partition starts as if it had no committed offset.
 */
export function followTopic<K, V>(cluster: Cluster, state: PartitionState<K, V>, parts: Parts<K, V>): void {
  const { topic, partition, topicId: formerId, former } = state;
  const topicId = cluster.metadata.image.topics.get(topic)?.topicId ?? '';
  if (topicId === '' || topicId === formerId) return;
  state.topicId = topicId;
  if (formerId === '') return;
  if (state.source !== 'leader' && former?.topicId !== topicId) {
    // Nothing was read from this position, so it may be meant for the new topic.
    state.forgetProgress();
    if (state.source === 'group') {
      state.awaitCommitted(undefined);
      parts.loadCommitted();
    } else if (state.hasPosition) state.seek(state.position);
    return;
  }
  const resume = state.progress.next;
  state.former = { topicId: formerId, delivered: state.position, resume: state.hasPosition ? resume : undefined };
  parts.drop(state);
  state.forgetProgress();
  if (former?.topicId === topicId && former.resume !== undefined) {
    // Topic ids are never reused, so one of the two responses came from a broker with stale metadata.
    state.seek(Number(former.resume.offset), former.resume.leaderEpoch);
    state.source = 'leader';
    return;
  }
  const message = `${topic} was deleted and created again`;
  cluster.logger.warn({ topic, partition, offset: Number(resume.offset) }, `${message}; auto.offset.reset applies`);
  parts.begin(state, message);
}

/**
 * Returns a check that runs before each attempt to commit these offsets. The check throws `CommitFailedError` if an
 * offset belongs to a deleted topic, because the group would skip the records before that offset in the new topic of
 * the same name.
 */
export function commitCheck<K, V>(
  partitions: { find(topic: string, partition: number): PartitionState<K, V> | undefined },
  offsets: readonly OffsetToCommit[],
): () => void {
  const states = offsets.map(({ topic, partition }) => partitions.find(topic, partition));
  const formers = states.map((state) => state?.former);
  return () => {
    for (const [i, { topic, partition, offset }] of offsets.entries()) {
      const state = states[i];
      if (state === undefined || (state.former === formers[i] && !state.isOfFormerTopic(Number(offset)))) continue;
      const message = `${topic} was deleted and created again after offset ${offset} was read; the offsets were not committed`;
      throw new CommitFailedError(message, { topic, partition });
    }
  };
}
