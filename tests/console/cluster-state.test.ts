import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type {
  ClusterHistory,
  GroupPage,
  Overview,
  Series,
  TopicHistory,
  TopicPage,
} from '../../services/console/src/api-types.ts';
import { ConsoleCluster } from './console-cluster.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
const patiently = { timeout: 60_000 };
const peak = (series: Series): number => Math.max(...series.map((value) => value ?? 0));

let cluster: ConsoleCluster;

beforeAll(async () => {
  cluster = await ConsoleCluster.start(3, { 'console.history.interval.ms': 300, 'min.insync.replicas': 2 });
  const replicas = { one: [3], two: [2, 3], three: [2, 1, 3] };
  const topics = Object.entries(replicas).map(([name, ids]) => ({ name, assignments: [ids] }));
  await cluster.client().admin().createTopics(topics).orThrow();
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

test('a console charts the traffic of other brokers, and the lag of groups', async () => {
  const [client, api] = [cluster.client(), cluster.api()];
  await client
    .admin()
    .alterGroupOffsets('slow', [{ topic: 'one', partition: 0, offset: 0n }])
    .orThrow();
  const producer = client.producer();
  await vi.waitFor(async () => {
    await producer.send({ topic: 'one', value: 'x'.repeat(1_000) });
    await api.get('topics/one/records?limit=1');
    const { series } = await api.get<ClusterHistory>('history');
    for (const [name, values] of Object.entries(series)) expect(peak(values), name).toBeGreaterThan(0);
    expect((await api.get<GroupPage>('groups?lag=true')).groups[0]?.trend).toMatchObject({ direction: 'rising' });
  }, patiently);
  const { series } = await api.get<TopicHistory>('topics/one/history');
  expect(peak(series.bytesIn) / peak(series.recordsIn) / 1_000).toBeCloseTo(1.07, 1);
  expect((await api.get<TopicPage>('topics')).topics.filter(({ bytesIn }) => bytesIn)).toMatchObject([{ name: 'one' }]);
  expect(await api.get('topics/two/groups')).toEqual({ total: 0, groups: [] });
  expect(await api.get('brokers/3/directories')).toMatchObject([{ error: null, replicas: 6 }]);
});

test('pages of groups combine the first matches of all brokers, and count the others', async () => {
  const [admin, api] = [cluster.client().admin(), cluster.api()];
  const ids = Array.from({ length: 210 }, (_, i) => `Old-${100 + i}`);
  const offsets = [{ topic: 'three', partition: 0, offset: 0n }];
  await Promise.all(ids.toReversed().map((id) => admin.alterGroupOffsets(id, offsets).orThrow()));
  const pageOf = async (path: string) => {
    const { total, groups } = await api.get<GroupPage>(path);
    return [total, groups.map(({ id }) => id)];
  };
  expect(await pageOf('groups?search=old-2&from=7&limit=5')).toEqual([100, ids.slice(107, 112)]);
  expect(await pageOf('groups?search=old-2&from=20000')).toEqual([100, []]);
  expect(await pageOf('topics/three/groups')).toEqual([210, ids.slice(0, 200)]);
  expect(await pageOf('topics/one/groups')).toEqual([1, ['slow']]);
  expect(await api.get('flow')).toMatchObject({ problems: ['Further groups without members are not shown: 11.'] });
});

test('after a broker has stopped, the problems, the table of brokers and the metrics agree', async () => {
  await cluster.stopBroker(3);
  const metricOf = async (id: number): Promise<number> =>
    Number(/^\w+_underreplicatedpartitions (\d+)/m.exec((await cluster.api(id).request('GET', '/metrics')).text)?.[1]);
  await vi.waitFor(async () => {
    const { problems, brokers, partitions } = await cluster.api().get<Overview>('overview');
    expect(partitions).toMatchObject({ offline: 1, 'under-min-isr': 1 });
    expect([(await metricOf(1)) + (await metricOf(2)), brokers[2]?.behind]).toEqual([5, 5]);
    expect(JSON.stringify(problems)).toContain('5 partitions have a replica that is not in sync');
  }, patiently);
  const partitions = [{ health: 'offline', leader: null, isr: [] }];
  expect(await cluster.api().get('topics/one')).toMatchObject({ minInsyncReplicas: 1, partitions });
});

test('the history survives the restart of a broker', async () => {
  await cluster.startBroker(3);
  const bytesIn = async () => peak((await cluster.api(3).get<TopicHistory>('topics/one/history')).series.bytesIn);
  await expect.poll(bytesIn, patiently).toBeGreaterThan(0);
});

test('the overview lists the problems of other brokers', async () => {
  const [usable, file] = [join(cluster.directory, 'broker-4'), join(cluster.directory, 'not-a-directory')];
  const settings = { 'log.dirs': `${usable},${file}` };
  await cluster.startBroker(4, settings);
  await cluster.stopBroker(4);
  await rm(file, { recursive: true });
  await writeFile(file, '');
  await cluster.startBroker(4, settings);
  const problems = async () => (await cluster.api().get<Overview>('overview')).problems.map(({ text }) => text);
  await expect.poll(problems, patiently).toContainEqual(expect.stringMatching(/^broker 4: .*not-a-directory/));
});
