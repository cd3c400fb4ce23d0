import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ConnectCluster } from '../harness/worker-process.ts';
import { patiently, slow } from './counting.ts';
import { exchange, prepare, recordingFile, steps, storedEntries } from './rest-scenario.ts';

const recorded: unknown[] = readFileSync(recordingFile, 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));

/** The intended differences from Java's worker, as patterns for the lines of `differences`. */
const intended = {
  'health counts failed tasks': /^GET \/health body failed_tasks: added/,
  'a new connector already has its tasks': /^(POST|PUT) \/connectors\S* body tasks \d: added/,
  'tasks have no class': / task\.class: missing/,
  'removed tasks are deleted': /^stored task-in-0: missing/,
  'only the first sentence of a message is the same': / body message: (".+?(\. |:\\n)).* instead of \1/,
  'there are more plugins and settings': /^\w+ \/connector-plugins.*: added/,
  'these settings do not exist':
    / (\S+\.plugin\.version|tasks\.max\.enforce|config\.action\.reload|offsets\.storage\.topic): missing/,
  'forms have other sections': /^\w+ \/connector-plugins.* (group|groups \d):/,
  'converters are free text in forms': /\/connector-plugins.* \w+\.converter .*(type|value|recommended_values \d+):/,
  'retries have other defaults': / errors\.retry\.(timeout|delay\.max\.ms) .*value:/,
};

/** Compares field by field. The items of lists are matched by their names if they have any. */
function differences(path: string, java: unknown, own: unknown): string[] {
  if (java instanceof Object && own instanceof Object && Array.isArray(java) === Array.isArray(own)) {
    const [a, b] = [fieldsOf(java), fieldsOf(own)];
    return Object.keys({ ...a, ...b }).flatMap((key) => differences(`${path} ${key}`, a[key], b[key]));
  }
  if (java === own) return [];
  const change = own === undefined ? 'missing' : `${JSON.stringify(own)} instead of ${JSON.stringify(java)}`;
  const line = `${path}: ${java === undefined ? 'added' : change}`;
  return Object.values(intended).some((pattern) => pattern.test(line)) ? [] : [line];
}

function fieldsOf(value: object): Record<string, unknown> {
  if (!Array.isArray(value)) return { ...value };
  return Object.fromEntries(value.map((item, i) => [item.name ?? item.class ?? item.definition?.name ?? i, item]));
}

it.each(['standalone', 'distributed'] as const)("a %s worker responds like Java's", slow, async (mode) => {
  await using cluster = await ConnectCluster.start();
  const worker = await cluster.startWorker({ mode });
  prepare(worker);
  for (const [i, step] of steps.entries()) {
    const compare = async (): Promise<string[]> => differences(step[0], recorded[i], await exchange(worker, step));
    if (step[0].startsWith('GET')) await expect.poll(compare, patiently).toEqual([]);
    else expect(await compare()).toEqual([]);
  }
  if (mode === 'standalone') return;
  const compare = async (): Promise<string[]> =>
    differences('stored', recorded.at(-1), await storedEntries(cluster.client));
  await expect.poll(compare, patiently).toEqual([]);
});

it('rejects malformed requests, treats names as data, and creates a connector only once', slow, async () => {
  await using cluster = await ConnectCluster.start();
  const worker = await cluster.startWorker({ mode: 'distributed' });
  const config = { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 'lines' };
  const post = async (body: unknown): Promise<number> => (await worker.request('POST', '/connectors', body)).status;
  const changes = [{ topic: ['a'] }, { 'connector.class': 'None' }, { file: 'x'.repeat(1_100_000) }];
  const invalid = [
    ...[undefined, null, [], config, { config }, { name: 'a', config, initial_state: 'FAILED' }],
    ...[7, ' ', 'a\nb', '\ud800', '..', 'x'.repeat(20_000)].map((name) => ({ name, config })),
    ...changes.map((change) => ({ name: 'a', config: { ...config, ...change } })),
  ];
  expect(await Promise.all(invalid.map(post))).toEqual(invalid.map(() => 400));
  for (const name of ['__proto__', 'a/b?c#d%', 'a:connector-b-0']) {
    expect((await Promise.all([post({ name, config }), post({ name, config })])).sort()).toEqual([201, 409]);
    await worker.untilTasks(name, 'RUNNING');
    expect(Object.keys((await worker.request<object>('GET', '/connectors?expand=info')).body)).toEqual([name]);
    expect((await worker.request('DELETE', `/connectors/${encodeURIComponent(name)}`)).status).toBe(204);
  }
});

it('resets the offsets of a sink that was stopped while its group was still forming', slow, async () => {
  await using cluster = await ConnectCluster.start({ settings: { 'group.initial.rebalance.delay.ms': 120_000 } });
  const worker = await cluster.startWorker();
  const admin = cluster.client.admin();
  await admin.createTopics([{ name: 'lines', partitions: 1 }]).orThrow();
  const config = { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 'lines' };
  await worker.request('PUT', '/connectors/out/config', config);
  const states = async () => (await admin.listGroups()).map(({ state }) => state);
  await expect.poll(states, patiently).toEqual(['PreparingRebalance']);
  await worker.request('PUT', '/connectors/out/stop');
  const offsets = [{ partition: { kafka_topic: 'lines', kafka_partition: 0 }, offset: { kafka_offset: 1 } }];
  expect((await worker.request('PATCH', '/connectors/out/offsets', { offsets })).status).toBe(200);
  expect((await worker.request('DELETE', '/connectors/out/offsets')).status).toBe(200);
  expect((await worker.request('GET', '/connectors/out/offsets')).body).toEqual({ offsets: [] });
});
