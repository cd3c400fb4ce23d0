// Share groups and scheduled records.
import { type Admin, UnrecoverableError } from '@naru/client';
import { type Case, type Cases, fewerSizes } from './case.ts';
import { deletion } from './groups.ts';
import { atLeast, must, times } from './lists.ts';
import type { Site, WideTopic } from './site.ts';

type Results = PromiseLike<{ readonly length: number }>;
const startsIn = ({ partitions }: WideTopic) => partitions.map((one) => ({ ...one, offset: 0n }));
const dayMs = 86_400_000;

async function createQueues(site: Site, groupIds: readonly string[]): Promise<void> {
  const starts = startsIn(await site.wide(1));
  await Promise.all(groupIds.map((groupId) => site.admin.alterShareGroupOffsets(groupId, starts)));
}

/** A call for one share group, which has state in all partitions of a topic. `usesUp` renews it each time. */
const ofProgress = (call: (admin: Admin, groupId: string, wide: WideTopic) => Results, usesUp = false): Case => ({
  input: 'partitions',
  leavesWork: true,
  async setUp(site, size) {
    const [wide, groupId] = [await site.wide(size), site.name('queue')];
    const prepare = (): Promise<unknown> => site.admin.alterShareGroupOffsets(groupId, startsIn(wide));
    await prepare();
    return {
      ...(usesUp && { prepare }),
      execute: () => atLeast(size, call(site.admin, groupId, wide)),
      end: () => site.admin.deleteGroups([groupId]).settled(),
    };
  },
});

/** A queue of two jobs with one key in each partition. */
async function jobQueue(site: Site, size: number): Promise<{ groupId: string; topics: string[] }> {
  const [{ topic, partitions }, groupId] = [await site.wide(size), site.name('jobs')];
  await site.admin.alterShareGroupOffsets(groupId, await site.write(partitions, 1));
  const keyed = partitions.map((one) => ({ ...one, key: site.name('key'), value: 'job' }));
  await site.producer.sendMany([...keyed, ...keyed]);
  return { groupId, topics: [topic] };
}

const ofDeadJobs = (method: 'listDeadJobs' | 'retryDeadJobs'): Case => ({
  input: 'partitions with two dead jobs',
  isNaruOnly: true,
  leavesWork: true,
  async setUp(site, size) {
    const { admin, client } = site;
    const queue = await jobQueue(site, size);
    const { groupId } = queue;
    const prepare = async (): Promise<void> => {
      let failed = 0;
      const onSettled = (): void => void failed++;
      await using _ = client.worker({ ...queue, concurrency: 100, pauseOnOutage: false, onSettled }, () => {
        throw new UnrecoverableError('the job fails');
      });
      await site.eventually(async () => must(failed >= 2 * size, 'that all jobs fail'));
    };
    const end = (): Promise<unknown> => admin.deleteGroups([groupId]).settled();
    const retry = async (): Promise<void> =>
      must((await admin.retryDeadJobs(groupId)).filter(({ retried }) => retried === 2).length === size, 'retries');
    if (method === 'retryDeadJobs') return { prepare, execute: retry, end };
    await prepare();
    return { execute: () => atLeast(2 * size, admin.listDeadJobs(groupId, { includeRecords: true })), end };
  },
});

const listBlockedKeys: Case = {
  input: 'partitions with a blocked key',
  isNaruOnly: true,
  leavesWork: true,
  async setUp(site, size) {
    const queue = await jobQueue(site, size);
    const released = Promise.withResolvers<void>();
    const worker = site.client.worker({ ...queue, concurrency: size, orderBy: 'key' }, () => released.promise);
    const execute = async (): Promise<void> =>
      must((await site.admin.listBlockedKeys(queue.groupId)).waiting === size, 'a waiting job in each partition');
    const end = async (): Promise<void> => {
      released.resolve();
      await worker.close();
      await site.admin.deleteGroups([queue.groupId]).settled();
    };
    await site.eventually(execute).catch((error: unknown) => end().then(() => Promise.reject(error)));
    return { execute, end };
  },
};

function schedule({ producer }: Site, topic: string, ids: readonly string[]): Promise<unknown> {
  return Promise.all(ids.map((id) => producer.schedule({ topic, value: id }, { id, delayMs: dayMs })));
}

const ofScheduled = (method: 'listScheduled' | 'cancelScheduled' | 'sendScheduled'): Case => ({
  input: 'records',
  isNaruOnly: true,
  async setUp(site, size) {
    const { admin } = site;
    const [{ topic }, ids] = [await site.wide(1), times(size, () => site.name('record'))];
    const prepare = (): Promise<unknown> => schedule(site, topic, ids);
    if (method !== 'listScheduled') {
      const changed = async () => (await admin[method](topic, ids)).filter(({ wasWaiting }) => wasWaiting);
      return { prepare, execute: () => atLeast(size, changed()) };
    }
    await prepare();
    return { execute: () => atLeast(size, admin.listScheduled(topic)), end: () => admin.cancelScheduled(topic, ids) };
  },
});

export const queueCases: Cases = {
  describeShareGroups: {
    input: 'groups',
    async setUp(site, size) {
      const groupIds = await site.population('queue', size, (added) => createQueues(site, added));
      return { execute: () => atLeast(size, site.admin.describeShareGroups(groupIds).orThrow()) };
    },
  },
  listShareGroupOffsets: ofProgress((admin, groupId) => admin.listShareGroupOffsets(groupId)),
  alterShareGroupOffsets: ofProgress((admin, groupId, wide) => admin.alterShareGroupOffsets(groupId, startsIn(wide))),
  deleteShareGroupOffsets: ofProgress(
    (admin, groupId, { topic, partitions }) => admin.deleteShareGroupOffsets(groupId, [topic]).then(() => partitions),
    true,
  ),
  deleteShareGroups: { ...deletion('deleteShareGroups', createQueues), sizes: fewerSizes },
  listDeadJobs: ofDeadJobs('listDeadJobs'),
  retryDeadJobs: ofDeadJobs('retryDeadJobs'),
  listBlockedKeys,
  listScheduled: ofScheduled('listScheduled'),
  cancelScheduled: ofScheduled('cancelScheduled'),
  sendScheduled: ofScheduled('sendScheduled'),
  listScheduledTopics: {
    input: 'topics',
    isNaruOnly: true,
    async setUp(site, size) {
      await Promise.all((await site.topics(size)).map((topic) => schedule(site, topic, ['one'])));
      return { execute: () => atLeast(size, site.admin.listScheduledTopics()) };
    },
  },
  clearScheduledLosses: {
    isNaruOnly: true,
    setUp(site) {
      const { admin } = site;
      let name = '';
      const losses = async () =>
        (await admin.listScheduledTopics()).filter(({ topic, lost }) => topic === name && lost);
      const prepare = async (): Promise<void> => {
        name = site.name('passing');
        await site.create([{ name, partitions: 1 }]);
        await schedule(site, name, ['one']);
        await admin.deleteTopics([name]);
        await site.eventually(() => atLeast(1, losses()));
      };
      return { prepare, execute: () => admin.clearScheduledLosses(name) };
    },
  },
};
