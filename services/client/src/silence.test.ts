import { errorCodes } from '@naru/kafka-protocol';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Client } from './client.ts';
import { RecordDeserializationError } from './consumer-record.ts';
import { TimeoutError } from './errors.ts';
import { type ClientLogger, lineOf, loggerOf, silentLogger, standardErrorLogger } from './logger.ts';
import { ScriptedCluster } from './testing/scripted-cluster.ts';
import { ScriptedGroups } from './testing/scripted-groups.ts';

let cluster: ScriptedCluster;
let groups: ScriptedGroups;
let client: Client;
let told: { readonly atMs: number; readonly text: string }[];

beforeEach(async () => {
  groups = new ScriptedGroups();
  cluster = await ScriptedCluster.start(2, 1, (id) => groups.services(id));
  groups.attach(cluster.simulation);
  cluster.addTopic('t', 1);
  told = [];
  const tell = (_fields: object, text: string): void => void told.push({ atMs: cluster.simulation.nowMs, text });
  const logger: ClientLogger = { ...silentLogger, warn: tell, error: tell };
  client = cluster.client({ logger });
});

afterEach(() => cluster.run(client.close({ timeoutMs: 0 })));

/** The messages that are logged within the next seconds. */
async function saidWithin(seconds: number): Promise<readonly string[]> {
  const sinceMs = cluster.simulation.nowMs;
  await cluster.run(wait(seconds * 1_000));
  return told.filter(({ atMs }) => atMs >= sinceMs).map(({ text }) => text);
}

function wait(ms: number): Promise<void> {
  return new Promise((resolve) => void cluster.clientNode.runtime.timers.after(ms, resolve));
}

const ignore = (): void => {};

describe('a problem is logged within two seconds and again while it lasts, and health() reports it', () => {
  test('no broker can be reached, by a producer and a consumer', async () => {
    cluster.kill(1);
    cluster.kill(2);
    const producer = client.producer();
    producer.send({ topic: 't', value: 'v' }, ignore);
    const consumer = client.consumer({ groupId: 'g' });
    consumer.subscribe(['t']);
    consumer.poll(100_000).catch(ignore);
    const said = await saidWithin(2);
    expect(said, 'one message for both').toHaveLength(1);
    for (const text of said) expect(text).toMatch(/^no broker could be reached.*b1:9092/);
    expect(consumer.health()).toMatchObject({ status: 'rebalancing', reason: expect.stringMatching('no broker') });
    expect(producer.health()).toMatchObject({ status: 'waiting', reason: expect.stringMatching('no broker') });
    const later = await saidWithin(60);
    expect(later.length).toBeGreaterThan(0);
    expect(later.length).toBeLessThan(4);
    for (const text of later)
      expect(text).toMatch(/^no broker could be reached: b1:9092 \(connection refused\), b2:9092/);
  });

  test('a request for metadata that is in flight is not reported as a problem', async () => {
    const producer = client.producer();
    let isSent = false;
    producer.send({ topic: 't', value: 'v' }, () => {
      isSent = true;
    });
    const reasons = new Set<string | undefined>();
    while (!isSent) {
      reasons.add(producer.health().reason);
      await cluster.run(wait(0.1));
    }
    expect([...reasons]).toEqual([undefined]);
  });

  test("a producer's topic does not exist", async () => {
    const producer = client.producer();
    const sent = producer.send({ topic: 'nope', value: 'v' }).catch((error: Error) => error);
    expect(await saidWithin(2)).toEqual(['topic nope does not exist; waiting for it']);
    cluster.addTopic('nope', 1);
    expect(await cluster.run(sent)).toMatchObject({ topic: 'nope', offset: 0n });
    expect(producer.health()).toEqual({ status: 'ready', reason: undefined, error: undefined });
    expect(await saidWithin(60)).toEqual([]);
  });

  test("a group's topic does not exist, also for members that are not the leader", async () => {
    const consumer = client.consumer({ groupId: 'g' });
    consumer.subscribe(['t', 'nope']);
    consumer.poll(100_000).catch(ignore);
    expect(await saidWithin(2)).toEqual(['topic nope does not exist; the group waits for it']);
    expect(consumer.health()).toMatchObject({ status: 'stable', reason: expect.stringMatching('nope') });
    cluster.addTopic('nope', 1);
    await saidWithin(10);
    expect(consumer.health().reason).toBeUndefined();
  });

  test('a pattern matches no topic', async () => {
    const consumer = client.consumer({ groupId: 'g' });
    consumer.subscribe(/^x/);
    consumer.poll(100_000).catch(ignore);
    expect(await saidWithin(2)).toEqual(['no topic matches /^x/; the group waits for one']);
  });

  test('a broker keeps rejecting records, and the timeout names its last error', async () => {
    cluster.onProduce = () => ({ kind: 'refuse', code: errorCodes.KAFKA_STORAGE_ERROR });
    const producer = client.producer({ deliveryTimeoutMs: 40_000 });
    const sent = producer.send({ topic: 't', value: 'v' }).catch((error: Error) => error);
    const [first] = await saidWithin(2);
    expect(first).toBe('retrying to write records: The log directory failed (t-0)');
    const error = await cluster.run(sent);
    expect(error).toBeInstanceOf(TimeoutError);
    expect((error as Error).message).toMatch(/delivery\.timeout\.ms.*the last error: The log directory failed/);
  });

  test('a broker does not respond', async () => {
    cluster.onProduce = () => ({ kind: 'silence', append: false });
    client.producer().send({ topic: 't', value: 'v' }, ignore);
    expect(await saidWithin(4)).toEqual(['records are waiting: broker 1 has not responded yet']);
  });

  test('a partition has no leader, for producers and consumers', async () => {
    cluster.log('t', 0).leaderId = -1;
    client.producer().send({ topic: 't', value: 'v' }, ignore);
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: 't', partition: 0 }]);
    consumer.poll(100_000).catch(ignore);
    const said = (await saidWithin(3)).toSorted();
    expect(said).toEqual(['cannot look up offsets: t-0 has no leader', 't-0 has no leader']);
  });

  test('a problem that ends quickly is not logged', async () => {
    cluster.log('t', 0).leaderId = -1;
    const sent = client.producer().send({ topic: 't', value: 'v' });
    cluster.clientNode.runtime.timers.after(1_000, () => {
      cluster.log('t', 0).leaderId = 1;
    });
    await cluster.run(sent);
    expect(told).toEqual([]);
  });
});

describe('lines on standard error', () => {
  test('contain the message, its cause and fields, but no data of a record', () => {
    const err = new TimeoutError('too late');
    expect(lineOf('WARN', { err, group: 'g' }, 'commit failed')).toBe('naru WARN commit failed: too late (group=g)');
    const secret = new RecordDeserializationError('cannot read "4711"', { offset: 5n });
    const line = lineOf('WARN', { err: secret, topic: 't', offset: '5' }, 'skipped a record');
    expect(line).toBe('naru WARN skipped a record: RecordDeserializationError (topic=t offset=5)');
  });

  test('have the first calls of the error for which a record is given up', () => {
    const charge = () => new Error('card\n    at 4711');
    const line = lineOf('ERROR', { err: charge(), offset: '5' }, 'job failed');
    expect(line).toMatch(/^naru ERROR job failed: Error at charge \(.*silence.test.ts.*, at .* \(offset=5\)$/);
    expect(line).not.toContain('at 4711');
  });

  test('are the default, can be disabled, and are passed to the console', () => {
    expect(loggerOf(undefined, true)).toBe(standardErrorLogger);
    expect(loggerOf(undefined, false)).toBe(silentLogger);
    expect(loggerOf(false, true)).toBe(silentLogger);
    const warn = vi.spyOn(console, 'warn').mockImplementation(ignore);
    try {
      loggerOf(console as never, true).warn({ topic: 't' }, 'gone');
      expect(warn.mock.calls).toEqual([['naru WARN gone (topic=t)']]);
    } finally {
      warn.mockRestore();
    }
  });
});
