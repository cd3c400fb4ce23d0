import { Client } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type {
  GroupDetail,
  Overview,
  PartitionExtent,
  RecordPage,
  RecordView,
  Setting,
  TopicPage,
} from '../../services/console/src/api-types.ts';
import { ConsoleCluster } from './console-cluster.ts';

let cluster: ConsoleCluster;
let client: Client;

beforeAll(async () => {
  cluster = await ConsoleCluster.start(2, { 'console.write.enable': true });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  const topics = [
    { name: 'orders', partitions: 3, replicationFactor: 2, configs: { 'retention.ms': 60_000 } },
    { name: 'notes', partitions: 1, replicationFactor: 1 },
  ];
  await client.admin().createTopics(topics).orThrow();
  const producer = client.producer();
  const base = Date.now() - 100_000;
  for (let i = 0; i < 300; i++) {
    const record = { topic: 'orders', partition: i % 3, key: `k${i}`, value: `{"n":${i}}`, timestamp: base + i };
    void producer.send(record);
  }
  await producer.flush();
});

afterAll(async () => {
  await client?.close();
  await cluster?.[Symbol.asyncDispose]();
});

async function get<Answer>(path: string): Promise<Answer> {
  const response = await fetch(`${cluster.url()}/console/api/${path}`);
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return JSON.parse(text) as Answer;
}

async function post(path: string, body: unknown): Promise<[status: number, body: string]> {
  const headers = { 'content-type': 'application/json' };
  const request = { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await fetch(`${cluster.url()}/console/api/${path}`, request);
  return [response.status, await response.text()];
}

const numbersOf = ({ records }: RecordPage): number[] =>
  records.map(({ value }) => (JSON.parse(value?.text ?? '{}') as { n: number }).n);

test('the overview has brokers and the health of all partitions', async () => {
  const overview = await get<Overview>('overview');
  expect(overview).toMatchObject({ servedBy: 1, isWritable: true, controller: expect.any(Number), problems: [] });
  expect(overview.brokers.map(({ id, state }) => [id, state])).toEqual([
    [1, 'running'],
    [2, 'running'],
  ]);
});

test('the disk of every broker, and the coordinators', async () => {
  const disk = { usedBytes: expect.any(Number), freeBytes: expect.any(Number), totalBytes: expect.any(Number) };
  expect(await get('nodes')).toEqual({
    problems: [],
    disks: [
      { id: 1, ...disk },
      { id: 2, ...disk },
    ],
    coordinators: [{ address: expect.any(String), role: 'leader' }],
  });
});

test('topics are searched, sorted and counted by the broker', async () => {
  const page = await get<TopicPage>('topics?sort=partitions&descending=true&sizes=true&limit=1');
  expect(page).toMatchObject({ total: 2, topics: [{ name: 'orders', replicas: 2, health: 'healthy' }] });
  expect(page.topics[0]?.sizeBytes).toBeGreaterThan(1_000);
  expect(await get<TopicPage>('topics?search=NOT')).toMatchObject({ total: 1, topics: [{ name: 'notes' }] });
});

test('a topic has the offsets of its partitions and the settings that differ from the default', async () => {
  const extents = await get<readonly PartitionExtent[]>('topics/orders/extents');
  expect(extents.map(({ firstOffset, endOffset }) => [firstOffset, endOffset])).toEqual([
    [0, 100],
    [0, 100],
    [0, 100],
  ]);
  const settings = await get<readonly Setting[]>('topics/orders/settings');
  expect(settings.filter(({ isDefault }) => !isDefault)).toMatchObject([
    { name: 'retention.ms', value: '60000', inherited: '604800000' },
  ]);
});

test('pages of messages over all partitions, newest first, have each message once', async () => {
  const found: number[] = [];
  let after: string | null = '';
  while (after !== null) {
    const page: RecordPage = await get(`topics/orders/records?limit=70&after=${after}`);
    found.push(...numbersOf(page));
    after = page.next;
  }
  expect(found).toEqual(Array.from({ length: 300 }, (_, i) => 299 - i));
});

test('messages from an offset and from a time', async () => {
  const fromOffset = await get<RecordPage>('topics/orders/records?partition=1&from=offset&offset=98');
  expect(numbersOf(fromOffset)).toEqual([295, 298]);
  const all = await get<RecordPage>('topics/orders/records?from=oldest&limit=200');
  const time = all.records[150]?.timestampMs;
  expect(numbersOf(await get(`topics/orders/records?from=time&time=${time}&limit=2`))).toEqual([150, 151]);
});

test('a filter looks through the whole topic', async () => {
  const page = await get<RecordPage>('topics/orders/records?text=%22N%22:7%7D&limit=5');
  expect([numbersOf(page), page.scanned, page.next]).toEqual([[7], 300, null]);
  expect(numbersOf(await get('topics/orders/records?key=k29'))).toEqual([
    299, 298, 297, 296, 295, 294, 293, 292, 291, 290, 29,
  ]);
});

test('a live view receives the records that are written after it started', async () => {
  const { tail } = await get<RecordPage>('topics/notes/records');
  const next = get<RecordPage>(`topics/notes/tail?after=${tail}`);
  const body = { key: null, value: { kind: 'text', text: 'now' }, headers: [['h', { kind: 'binary', text: 'ff00' }]] };
  expect((await post('topics/notes/records', body))[0]).toBe(200);
  expect((await next).records).toMatchObject([
    { key: null, value: { text: 'now' }, headers: [['h', { kind: 'binary', text: 'ff00' }]] },
  ]);
});

test('a copy of a message is the same byte for byte', async () => {
  const value = Buffer.from(Array.from({ length: 5_000 }, (_, i) => i % 256));
  const sent = await client.producer().send({ topic: 'notes', key: '\ufeffk', value, headers: { a: null, b: '' } });
  const [status, answer] = await post(`topics/notes/resend?partition=0&offset=${sent.offset}`, {});
  expect(status).toBe(200);
  const { offset } = JSON.parse(answer) as { offset: number };
  const [first, copy] = await Promise.all(
    [sent.offset, offset].map((each) => get<RecordView>(`topics/notes/record?partition=0&offset=${each}`)),
  );
  expect(first?.value).toMatchObject({ bytes: 5_000, isCut: false, text: value.toString('hex') });
  expect(copy).toEqual({ ...first, offset, timestampMs: copy?.timestampMs });
});

test('groups with their lag; offsets are reset only while nobody reads', async () => {
  const id = '../<b>&';
  const consumer = client.consumer({ groupId: id, autoOffsetReset: 'earliest', enableAutoCommit: false });
  consumer.subscribe(['orders']);
  let read = 0;
  while (read < 300) read += (await consumer.poll(1_000)).length;
  await consumer.commitSync();
  const path = `group?id=${encodeURIComponent(id)}`;
  expect(await get<GroupDetail>(path)).toMatchObject({ state: 'Stable', lag: 0, members: [{ partitions: 3 }] });
  const reset = { group: id, topic: 'orders', to: 'earliest' };
  expect(await post('group-offsets', reset)).toEqual([409, expect.stringContaining('has 1 member: stop')]);
  await consumer.close();
  expect(await post('group-offsets', reset)).toEqual([200, '{"partitions":3}']);
  expect(await get<GroupDetail>(path)).toMatchObject({ state: 'Empty', lag: 300 });
});

test.each([
  ['topics/none', '404 there is no topic none'],
  ['topics/orders/records?limit=x', "400 limit must be a whole number from 1 to 500, not 'x'"],
  ['topics/orders/records?partition=3', '400 partition must be a whole number from 0 to 2'],
  ['topics/orders/records?after=x', "400 after must be the 'next' or 'tail'"],
  ['topics/orders/tail?after=newer:7=0', '400 after names partition 7'],
  ['topics/orders/record?partition=0&offset=1000', '404 orders-0 has no record at offset 1000'],
  ['topics?sort=colour', "400 sort must be name, partitions, replicas, health, size, not 'colour'"],
  ['group?id=nobody', '404 there is no group nobody'],
  ['group', '400 the parameter id is missing'],
  ['..%2f..%2fetc', '404 '],
])('%s returns %s', async (path, answer) => {
  await expect(get(path)).rejects.toThrow(answer);
});

test('every broker reports the restart of another broker as one story', async () => {
  await cluster.stopBroker(2);
  await expect
    .poll(() => get<Overview>('overview'))
    .toMatchObject({
      problems: expect.arrayContaining([expect.objectContaining({ text: 'Broker 2 is offline' })]),
    });
  await cluster.startBroker(2);
  const titles = async (): Promise<string[]> => {
    const answer = await fetch(`${cluster.url()}/v1/timeline`);
    return ((await answer.json()) as { stories: { title: string }[] }).stories.map(({ title }) => title);
  };
  await expect
    .poll(titles, { timeout: 20_000 })
    .toContainEqual(expect.stringMatching(/^Broker 2 restarted, offline for /));
  expect((await titles()).filter((title) => title.includes('Broker 2'))).toHaveLength(2);
});

test('without console.write.enable nothing can be changed', async () => {
  await using other = await ConsoleCluster.start(1);
  const headers = { 'content-type': 'application/json' };
  const body = '{"name":"t"}';
  const response = await fetch(`${other.url()}/console/api/topics`, { method: 'POST', headers, body });
  expect([response.status, await response.text()]).toEqual([403, expect.stringContaining('console.write.enable=true')]);
  expect(await (await fetch(`${other.url()}/console`)).text()).not.toContain('data-writable');
});

test('the console is refused until the heap has room for it, and stays once it is loaded', async () => {
  await using other = await ConsoleCluster.start(1);
  const hasRoom = vi.spyOn(other.broker(1).consoleParts.memory, 'hasRoomForConsole', 'get').mockReturnValue(false);
  await expect(other.api().get('overview')).rejects.toThrow(/^503 .*no room for the console/);
  for (const room of [true, false]) {
    hasRoom.mockReturnValue(room);
    expect((await other.api().request('GET', 'overview')).status).toBe(200);
  }
});

test('a browser keeps the files of the page until another version serves it', async () => {
  const page = await fetch(`${cluster.url()}/console`);
  expect(page.headers.get('cache-control')).toBe('no-cache');
  const path = /src="(.*?main.js)"/.exec(await page.text())?.[1];
  const script = await fetch(cluster.url() + path);
  expect(script.status).toBe(200);
  expect(script.headers.get('cache-control')).toContain('immutable');
  const other = await fetch(`${cluster.url()}/console/assets/other/main.js`);
  expect(other.status).toBe(404);
});
