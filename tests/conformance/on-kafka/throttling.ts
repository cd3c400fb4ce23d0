import assert from 'node:assert/strict';
import { type ClientQuotaAlteration, ThrottlingQuotaExceededError } from '@naru/client';
import { createTopic, eventually, numbers, type Scenario, type Stage, valuesOf } from './stage.ts';

async function setQuota(stage: Stage, clientId: string, set: ClientQuotaAlteration['set']): Promise<void> {
  await using admin = stage.client.admin();
  await admin.alterClientQuotas([{ entity: { clientId }, set }]).orThrow();
  await eventually(stage, async () => assert.equal((await admin.describeClientQuotas({ clientId })).length, 1));
}

const topicChanges: Scenario = async (stage, clientId) => {
  await setQuota(stage, clientId, { controller_mutation_rate: 2 });
  await using admin = stage.client.admin({ clientId });
  const names = numbers(3).map((number) => `${clientId}-${number}`);
  const topics = names.map((name) => ({ name, partitions: 8 }));
  const impatient = await admin.createTopics(topics, { retryOnQuotaViolation: false }).settled();
  assert.ok(impatient[2]?.error instanceof ThrottlingQuotaExceededError);
  assert.match(impatient[2].error.message, /controller_mutation_rate/);
  await admin.createTopics(topics, { ifNotExists: true }).orThrow();
  await admin.createPartitions(names.map((topic) => ({ topic, count: 10 }))).orThrow();
  const deleted = await admin.deleteTopics(names).orThrow();
  assert.deepEqual(
    deleted.map(({ name }) => name),
    names,
  );
};

const records: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 3);
  await setQuota(stage, topic, { producer_byte_rate: 10_000, consumer_byte_rate: 100_000 });
  // Each throttle is longer than the request timeout. Without retries, a request that times out fails its record.
  await using producer = stage.client.producer({ clientId: topic, requestTimeoutMs: 4_000, retries: 0 });
  const value = 'x'.repeat(80_000);
  for (const place of partitions) await producer.send({ ...place, value });
  const read = await valuesOf(stage, partitions, { clientId: topic, fetchMaxBytes: 90_000 });
  assert.equal(read.length, 3);
};

/** The brokers must have `quota.window.num=3` and `controller.quota.window.num=3`. */
export const throttlingScenarios = {
  'throttled topic changes are retried': topicChanges,
  'a throttle does not count against the request timeout': records,
};
