import { Client } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { createTopic } from '../../conformance/on-kafka/stage.ts';
import { sdkProtocols, withSdk } from './sdk-stage.ts';
import { behindProxy } from './service-proxy.ts';

const partitions = Array.from({ length: 40 }, (_, partition) => ({ topic: 't', partition }));

describe.each(sdkProtocols)('on the %s protocol', (protocol) => {
  test('small batches share one request, and do not exhaust buffer.memory', () =>
    withSdk(protocol, async (stage) => {
      await createTopic(stage, 't', partitions.length);
      const producer = stage.client.producer({ lingerMs: 100, bufferMemory: 65_536 });
      await producer.sendMany(partitions.map((one) => ({ ...one, value: 'first' })));
      const before = producer.counters.requests;
      const sends: Promise<unknown>[] = [];
      for (const one of partitions) {
        sends.push(producer.send({ ...one, value: 'second' }));
        await stage.pause(2);
      }
      expect(producer.counters.requests).toBe(before);
      await Promise.all(sends);
      expect(producer.counters.requests).toBe(before + 1);
      expect(producer.bufferAvailableBytes).toBe(65_536);
    }));

  test('partitions with a backlog take turns', () =>
    withSdk(protocol, async (stage) => {
      await createTopic(stage, 't', partitions.length);
      const busy = [3, 3, 3, 30, 30, 30];
      await stage.client.producer().sendMany(busy.map((partition) => ({ topic: 't', partition, value: 'v' })));
      const consumer = stage.client.consumer({ autoOffsetReset: 'earliest', maxPollRecords: 1 });
      consumer.assign(partitions);
      const served: number[] = [];
      for (const _ of busy) for (const { partition } of await consumer.poll(5_000)) served.push(partition);
      expect(served).toEqual([3, 30, 3, 30, 3, 30]);
    }));
});

// Version 7 introduced fetch sessions, and version 13 topic ids.
test.each([6, 7, 12, 13])('a consumer follows changes to its partitions with Fetch version %i', (version) =>
  withSdk('kafka', async (stage, cluster) => {
    await createTopic(stage, 't', partitions.length);
    const runtime = behindProxy(cluster.client.runtime, {
      versions: { ApiVersions: 3, Metadata: version < 13 ? 8 : 12, ListOffsets: 4, Fetch: version },
    });
    const client = new Client({ bootstrapServers: 'b1:9092', protocol: 'kafka', runtime, logger: false });
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    const one = { topic: 't', partition: 7 };
    const send = (value: string): Promise<unknown> => stage.client.producer().send({ ...one, value });
    const poll = async (): Promise<string[]> => (await consumer.poll(5_000)).map(({ value }) => `${value}`);
    consumer.assign(partitions);
    expect(await poll()).toEqual([]);
    await send('a');
    expect(await poll()).toEqual(['a']);
    consumer.pause([one]);
    await send('b');
    expect(await poll()).toEqual([]);
    consumer.resume([one]);
    expect(await poll()).toEqual(['b']);
    consumer.seek(one, 0);
    expect(await poll()).toEqual(['a', 'b']);
    if (version < 13) return;
    await stage.client.admin().deleteTopics(['t']);
    await createTopic(stage, 't', partitions.length);
    await send('c');
    expect(await poll()).toEqual(['c']);
  }),
);
