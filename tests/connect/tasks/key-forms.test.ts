// Without a schema, a date in a key is text. Earlier releases wrote a number, and the key must keep its partition.
import { source } from '@naru/connect';
import { afterAll, describe, expect, it } from 'vitest';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { startTestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { ConnectCluster } from '../harness/worker-process.ts';

const keySchema = struct({ day: { ...schemaOf('days'), optional: true } });
/** Each run sends the next day. The day 0 is null. */
const Days = source({
  config: {},
  async *read({ offsets }) {
    const day = Number(offsets.get({})?.next ?? 21_945);
    yield { key: { day: day || null }, keySchema, value: 'v', partition: {}, offset: { next: day + 1 } };
  },
});

const cluster = await ConnectCluster.start();
const properties = { 'bootstrap.servers': cluster.brokers.bootstrapServers };
const worker = await startTestWorker({ properties, connectors: { Days } });
afterAll(async () => {
  await worker[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

describe.for([
  ['JsonConverter', (day: unknown) => JSON.stringify({ day })],
  ['StringConverter', (day: unknown) => (day === null ? 'Struct{}' : `Struct{day=${day}}`)],
] as const)('%s', ([converter, keyOf]) => {
  const configOf = (name: string) => ({
    ...{ name: converter + name, topic: converter + name, 'connector.class': 'Days', 'errors.restart.max': '0' },
    ...{
      'key.converter': converter,
      ...(converter === 'JsonConverter' && { 'key.converter.schemas.enable': 'false' }),
    },
  });

  /** Returns the error of the run, if any. */
  async function run(config: Record<string, string>): Promise<string | undefined> {
    const task = await worker.start(config);
    await expect.poll(() => task.topics.length > 0 || task.status()?.state === 'FAILED').toBe(true);
    const trace = task.status()?.trace;
    await task.stop();
    return trace;
  }

  async function keysOf({ topic }: { topic: string }, count: number): Promise<string[]> {
    await using consumer = cluster.client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    const keys: string[] = [];
    while (keys.length < count) for (const { key } of await consumer.poll(100)) keys.push(String(key));
    return keys;
  }

  it('writes the date of a new connector, also after a restart', async () => {
    const config = configOf('new');
    expect([await run(config), await run(config)]).toEqual([undefined, undefined]);
    expect(await keysOf(config, 2)).toEqual(['2030-01-31', '2030-02-01'].map(keyOf));
  });

  it('stops a connector with earlier offsets at the first key that would change, unless it may keep it', async () => {
    const config = configOf('old');
    await worker.worker.alterOffsets(config, [{ partition: {}, offset: { next: 0 } }]);
    expect(await run(config)).toBeUndefined();
    for (const _ of [1, 2]) expect(await run(config)).toContain('key.converter.lossy.conversions=allow');
    expect(await run({ ...config, 'key.converter.lossy.conversions': 'allow' })).toBeUndefined();
    expect(await keysOf(config, 2)).toEqual([null, 1].map(keyOf));
  });
});
