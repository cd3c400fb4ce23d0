import type { Admin, TopicListing } from '@naru/client';
import { ConnectError } from '../api/errors.ts';
import { internalTopic } from '../connectors/mirror/flow.ts';
import { flowSettings, matcher } from '../connectors/mirror/settings.ts';
import type { ClusterOptions } from './comparison.ts';

const workerTopic = /^connect-(configs|offsets|status)$/;

/** Fails if each topic would be compared with itself. Returns the topics of both sides. */
export async function checkTwoClusters(
  source: Admin,
  target: Admin,
  prefix: string,
): Promise<{ topics: TopicListing[]; copies: TopicListing[]; isOneCluster: boolean }> {
  const [one, other] = [await source.describeCluster(), await target.describeCluster()];
  const [topics, copies] = [await source.listTopics(), await target.listTopics()];
  // Clusters that were set up from the same example can have the same id, but their topics cannot.
  const ids = new Set(copies.map(({ topicId }) => topicId));
  const isOneCluster = one.clusterId === other.clusterId && topics.some(({ topicId }) => ids.has(topicId));
  if (isOneCluster && prefix === '') throw new ConnectError('the source and the target are the same cluster');
  return { topics, copies, isOneCluster };
}

/** Returns the topics to compare, and names the other matching ones, because the source may be switched off. */
export async function selectedTopics(source: Admin, target: Admin, options: ClusterOptions): Promise<string[]> {
  const { prefix, isTopic, isExcludedTopic, findings } = options;
  const { topics, copies, isOneCluster } = await checkTwoClusters(source, target, prefix);
  const copied = new Set(copies.map(({ name }) => name));
  const isExcludedByDefault = matcher(isExcludedTopic ? [] : flowSettings['topics.exclude'].default);
  const selected: string[] = [];
  for (const { name, internal } of topics) {
    if (internal || !isTopic(name) || (isOneCluster && name.startsWith(prefix))) continue;
    const isMirrored = !internalTopic.test(name) && !isExcludedByDefault(name);
    if (isExcludedTopic?.(name)) findings.remark(`${name}: --exclude-topics leaves the topic out`);
    else if (!isMirrored && (workerTopic.test(name) || internalTopic.test(name.replace(/^_+/, ''))))
      findings.remark(`${name}: the topic is left out, because it has the state of the source's workers or mirrors`);
    else if (isMirrored || copied.has(prefix + name)) selected.push(name);
    else
      findings.omission(
        `${name}: the target lacks this topic, which mirrors leave out; copy it, or name it in --exclude-topics`,
      );
  }
  if (selected.length > 0) return selected;
  throw new ConnectError('the source has no selected topic: check the patterns, and the permission to describe topics');
}
