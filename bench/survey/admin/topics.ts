import type { Admin } from '@naru/client';
import { type Case, type Cases, fewerSizes } from './case.ts';
import { atLeast, must, times } from './lists.ts';
import type { Site, WideTopic } from './site.ts';

const ofTopics = (call: (admin: Admin, names: string[]) => PromiseLike<{ readonly length: number }>): Case => ({
  input: 'topics',
  async setUp(site, size) {
    const names = await site.topics(size);
    const execute = (): Promise<void> => atLeast(size, call(site.admin, names));
    await site.eventually(execute);
    return { execute };
  },
});

/** A call that returns one result for each partition of a topic. */
export const ofPartitions = (call: (admin: Admin, wide: WideTopic) => PromiseLike<{ length: number }>): Case => ({
  input: 'partitions',
  async setUp(site, size) {
    const wide = await site.wide(size);
    return { execute: () => atLeast(size, call(site.admin, wide)) };
  },
});

/** Each execution has topics of its own, with one partition and three replicas. */
function topicChange(call: 'createTopics' | 'deleteTopics' | 'createPartitions'): Case {
  const setUp: Case['setUp'] = (site, size) => {
    const { admin } = site;
    let names: string[] = [];
    const topics = () => names.map((name) => ({ name, partitions: 1, replicationFactor: 3 }));
    const end = (): Promise<unknown> => admin.deleteTopics(names, { ifExists: true });
    const calls = {
      createTopics: () => admin.createTopics(topics()),
      deleteTopics: () => admin.deleteTopics(names),
      createPartitions: () => admin.createPartitions(names.map((topic) => ({ topic, count: 2 }))),
    };
    const prepare = async (): Promise<void> => {
      if (names.length > 0) await end();
      names = times(size, () => site.name('passing'));
      if (call !== 'createTopics') await site.create(topics());
      await site.untilQuiet();
    };
    return { prepare, execute: () => atLeast(size, calls[call]().orThrow()), end };
  };
  return { input: 'topics', sizes: fewerSizes, leavesWork: true, setUp };
}

async function requested({ admin }: Site, topic: string): Promise<void> {
  must((await admin.requestTopic(topic)) === undefined, 'an existing topic');
}

export const topicCases: Cases = {
  listTopics: ofTopics((admin) => admin.listTopics()),
  describeTopics: ofTopics((admin, names) => admin.describeTopics(names).orThrow()),
  fetchTopicMetadata: ofTopics(async (admin) => (await admin.fetchTopicMetadata()).topics),
  unwritableTopics: ofTopics(async (admin, names) => ((await admin.unwritableTopics(names)).length > 0 ? [] : names)),
  describeConfigs: ofTopics((admin, names) => admin.describeConfigs(names.map((name) => ({ type: 'topic', name })))),
  incrementalAlterConfigs: {
    input: 'topics',
    leavesWork: true,
    async setUp(site, size) {
      const resources = (await site.topics(size)).map((name) => ({ type: 'topic' as const, name }));
      const set = () => ({ 'retention.ms': 86_400_000 + Math.floor(site.random() * 1e9) });
      const changes = () => resources.map((resource) => ({ resource, set: set() }));
      return { execute: () => atLeast(size, site.admin.incrementalAlterConfigs(changes())) };
    },
  },
  requestTopic: {
    input: 'partitions',
    async setUp(site, size) {
      const { topic } = await site.wide(size);
      return { execute: () => requested(site, topic) };
    },
  },
  listOffsets: ofPartitions((admin, { partitions }) =>
    admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'latest' }))),
  ),
  fetchTopicOffsets: ofPartitions((admin, { topic }) => admin.fetchTopicOffsets(topic)),
  fetchTopicOffsetsByTimestamp: ofPartitions((admin, { topic, createdMs }) =>
    admin.fetchTopicOffsetsByTimestamp(topic, createdMs),
  ),
  createTopics: topicChange('createTopics'),
  createPartitions: topicChange('createPartitions'),
  deleteTopics: topicChange('deleteTopics'),
};
