import { apis, errorCodes } from '@naru/kafka-protocol';
import { afterEach, expect, test } from 'vitest';
import { batch, call, cluster, connect, fetch, peer, start, topic } from './wire-world.ts';

afterEach(() => expect(cluster.failures).toEqual([]));

type Limits = Readonly<Record<string, number | undefined>>;

/** Sets limits; undefined removes one. */
async function alter(entity: Readonly<Record<string, string | null>>, limits: Limits, validateOnly = false) {
  const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }));
  const ops = Object.entries(limits).map(([key, value]) => ({ key, value: value ?? 0, remove: value === undefined }));
  const { entries } = await call(apis.alterClientQuotas, 1, { entries: [{ entity: parts, ops }], validateOnly });
  return entries[0];
}

async function describeAll(
  components: { entityType: string; matchType: number; match: string | null }[],
  strict = false,
) {
  const { errorCode, entries } = await call(apis.describeClientQuotas, 1, { components, strict });
  return { errorCode, entries };
}

const nowMs = (): number => cluster.client.runtime.clock.monotonicMs();

async function produceOnce(records = batch(50)) {
  const topics = [{ name: topic, topicId: '', partitions: [{ index: 0, records }] }];
  const response = await call(apis.produce, 8, { acks: -1, timeoutMs: 1_000, topics });
  expect(response.topics[0]?.partitions[0]?.errorCode).toBe(0);
  return response.throttleTimeMs;
}

test('quotas are set, described, changed and removed', async () => {
  await start({}, 2);
  const user = { user: 'alice', 'client-id': null };
  expect(await alter(user, { producer_byte_rate: 1_000, request_percentage: 12.5 })).toMatchObject({ errorCode: 0 });
  expect(await alter({ ip: '10.0.0.7' }, { connection_creation_rate: 5 }, true)).toMatchObject({ errorCode: 0 });
  const entity = [
    { entityType: 'user', entityName: 'alice' },
    { entityType: 'client-id', entityName: null },
  ];
  const values = [
    { key: 'producer_byte_rate', value: 1_000 },
    { key: 'request_percentage', value: 12.5 },
  ];
  const all = { errorCode: 0, entries: [{ entity, values }] };
  expect(await describeAll([])).toEqual(all);
  expect(await describeAll([{ entityType: 'user', matchType: 0, match: 'alice' }])).toEqual(all);
  expect(await describeAll([{ entityType: 'user', matchType: 0, match: 'alice' }], true)).toMatchObject({
    entries: [],
  });
  expect(await describeAll([{ entityType: 'client-id', matchType: 1, match: null }])).toEqual(all);
  expect(await describeAll([{ entityType: 'ip', matchType: 2, match: null }])).toMatchObject({ entries: [] });
  expect(await describeAll([{ entityType: 'team', matchType: 2, match: null }])).toMatchObject({
    errorCode: errorCodes.UNSUPPORTED_VERSION,
    entries: null,
  });
  expect(await alter(user, { consumer_byte_rate: -1 })).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST });
  await alter(user, { producer_byte_rate: undefined, request_percentage: undefined });
  expect(await describeAll([])).toMatchObject({ entries: [] });
});

test('a producer above its quota receives an immediate response and is muted for the throttle time', async () => {
  await start({ 'quota.window.num': 2 });
  await alter({ 'client-id': null }, { producer_byte_rate: 1_000 });
  let throttleMs = 0;
  while (throttleMs === 0) throttleMs = await produceOnce();
  const fromMs = nowMs();
  let bytes = 0;
  let waitedMs = throttleMs;
  for (let i = 0; i < 20; i++) {
    const records = batch(50);
    bytes += records.length;
    waitedMs += await produceOnce(records);
  }
  // Each delay accounts for one request, so the delays add up to the time that the quota requires.
  const tookMs = nowMs() - fromMs;
  expect(bytes / (tookMs / 1_000)).toBeGreaterThan(800);
  expect(bytes / (tookMs / 1_000)).toBeLessThan(1_000);
  expect(waitedMs / tookMs).toBeGreaterThan(0.95);
});

test('a client that does not wait for responses cannot exceed its quota', async () => {
  await start({ 'quota.window.num': 2 });
  await alter({ 'client-id': null }, { producer_byte_rate: 2_000 });
  const records = batch(50);
  const topics = [{ name: topic, topicId: '', partitions: [{ index: 0, records }] }];
  const ids = Array.from({ length: 50 }, () => peer.send(apis.produce, 8, { acks: -1, timeoutMs: 1_000, topics }));
  await cluster.sim.runFor(5_000);
  const served = ids.filter((id) => peer.answered.includes(id)).length;
  expect(served * records.length).toBeLessThan(2_000 * 6 + 2 * records.length);
  expect(served * records.length).toBeGreaterThan(2_000 * 4);
});

test('an address with too many new connections receives no further ones for a while', async () => {
  await start({ 'quota.window.num': 2 });
  await alter({ ip: null }, { connection_creation_rate: 3 });
  const isServed = async (): Promise<boolean> => {
    const one = await connect(1);
    const id = one.send(apis.apiVersions, 0, {});
    await cluster.sim.runUntil(() => one.isClosed || one.answered.includes(id));
    return !one.isClosed;
  };
  const served: boolean[] = [];
  for (let i = 0; i < 5; i++) served.push(await isServed());
  expect(served).toContain(false);
  expect(served.slice(0, 3)).toEqual([true, true, true]);
  await cluster.sim.runFor(1_000);
  expect(await isServed()).toBe(true);
});

test('all new connections wait while there are too many', async () => {
  await start({ 'quota.window.num': 2, 'max.connection.creation.rate': 2 });
  const fromMs = nowMs();
  for (let i = 0; i < 10; i++) {
    const one = await connect(1);
    const id = one.send(apis.apiVersions, 0, {});
    await cluster.sim.runUntil(() => one.answered.includes(id));
  }
  // Two connections are accepted immediately, then two per second.
  expect(nowMs() - fromMs).toBeGreaterThan(3_000);
  expect(nowMs() - fromMs).toBeLessThan(6_000);
});

test('creating and deleting partitions is limited: requests are rejected, or executed and throttled for older clients', async () => {
  await start({ 'controller.quota.window.num': 1 });
  await alter({ 'client-id': 'test' }, { controller_mutation_rate: 2 });
  const create = async (name: string, version: number) => {
    const topics = [{ name, numPartitions: 5, replicationFactor: 1, assignments: [], configs: [] }];
    const { throttleTimeMs, ...answer } = await call(apis.createTopics, version, { topics, timeoutMs: 10_000 });
    return [answer.topics[0]?.errorCode, throttleTimeMs > 0];
  };
  expect(await create('a', 7)).toEqual([0, true]);
  const other = await connect(1);
  const topics = [{ name: 'b', numPartitions: 5, replicationFactor: 1, assignments: [], configs: [] }];
  const refused = await call(apis.createTopics, 6, { topics, timeoutMs: 10_000 }, other);
  expect(refused.topics[0]?.errorCode).toBe(errorCodes.THROTTLING_QUOTA_EXCEEDED);
  expect(refused.throttleTimeMs).toBeGreaterThan(0);
  expect(await create('c', 5)).toEqual([0, true]);
  expect(await create('c', 5)).toEqual([errorCodes.TOPIC_ALREADY_EXISTS, false]);
  expect(await create('d', 7)).toEqual([0, true]);
});

test('a changed quota ends the wait', async () => {
  await start({ 'quota.window.num': 2 });
  await alter({ 'client-id': null }, { producer_byte_rate: 1 });
  expect(await produceOnce()).toBeGreaterThan(100_000);
  const other = await connect(1);
  const fromMs = nowMs();
  const id = peer.send(apis.metadata, 9, { topics: [] });
  const remove = { key: 'producer_byte_rate', value: 0, remove: true };
  const entity = [{ entityType: 'client-id', entityName: null }];
  await call(apis.alterClientQuotas, 1, { entries: [{ entity, ops: [remove] }], validateOnly: false }, other);
  await cluster.sim.runUntil(() => peer.answered.includes(id));
  expect(nowMs() - fromMs).toBeLessThan(3_000);
});

test.each([11, 12])(
  'a consumer above its quota receives empty responses and loses nothing (version %i)',
  async (version) => {
    await start({ 'quota.window.num': 2 });
    for (let i = 0; i < 10; i++) await produceOnce();
    await alter({ 'client-id': null }, { consumer_byte_rate: 1_000 });
    const fromMs = nowMs();
    let offset = 0;
    let waitedMs = 0;
    let session = { sessionId: 0, sessionEpoch: 0 };
    while (offset < 500) {
      const response = await fetch(offset, version, session);
      const records = response.topics[0]?.partitions[0]?.records ?? new Uint8Array(0);
      expect(response.errorCode).toBe(0);
      if (response.throttleTimeMs > 0) expect(response.topics).toEqual([]);
      waitedMs += response.throttleTimeMs;
      if (records.length > 0) offset += 50 * Math.max(1, Math.floor(records.length / batch(50).length));
      const isNew = session.sessionEpoch === 0 && response.sessionId === 0;
      session = isNew ? session : { sessionId: response.sessionId, sessionEpoch: session.sessionEpoch + 1 };
    }
    const tookMs = nowMs() - fromMs;
    expect(waitedMs).toBeGreaterThan(0.8 * tookMs);
    expect((10 * batch(50).length) / (tookMs / 1_000)).toBeLessThan(1_000 + 2 * batch(50).length);
  },
);

test('the rate of new connections of a listener is changed while the broker runs', async () => {
  await start({ 'quota.window.num': 2 });
  const name = 'listener.name.plaintext.max.connection.creation.rate';
  const configs = [{ name, configOperation: 0, value: '2' }];
  const resources = [{ resourceType: 4, resourceName: '', configs }];
  const { responses } = await call(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
  expect(responses[0]?.errorCode).toBe(0);
  const described = await call(apis.describeConfigs, 4, { resources: [{ resourceType: 4, resourceName: '' }] });
  expect(described.results[0]?.configs).toMatchObject([{ name, value: '2', isSensitive: false }]);
  const fromMs = nowMs();
  for (let i = 0; i < 10; i++) {
    const one = await connect(1);
    const id = one.send(apis.apiVersions, 0, {});
    await cluster.sim.runUntil(() => one.answered.includes(id));
  }
  expect(nowMs() - fromMs).toBeGreaterThan(3_000);
  expect(nowMs() - fromMs).toBeLessThan(6_000);
});
