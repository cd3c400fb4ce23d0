// Row 111: brokers of two releases exchange probes and reports.
import { setTimeout as delay } from 'node:timers/promises';
import type { TopicDescription } from '@naru/client';
import { expect, test } from 'vitest';
import { isInHistory } from '../compatibility/release-code.ts';
import { base } from '../compatibility/releases.ts';
import { createTopic } from '../harness/topics.ts';
import { startMixedNodes } from './mixed-nodes.ts';

test.skipIf(!isInHistory(base)).each(['earlier', 'current'] as const)(
  `beside ${base.version}, each frozen broker is replaced before its session expires, if the second runs the %s release`,
  { timeout: 300_000 },
  async (second) => {
    const { client, nodes, run } = await startMixedNodes(base);
    await Promise.all([run(2, second), run(3, 'current')]);
    await createTopic(client, { name: 't', partitions: 3, replicationFactor: 3 });
    const [admin, producer] = [client.admin(), client.producer()];
    const sent: string[] = [];
    const write = async () => {
      const records = [0, 1, 2].map((partition) => ({ topic: 't', partition, value: `${sent.length + partition}` }));
      await producer.sendMany(records);
      sent.push(...records.map(({ value }) => value));
    };
    const isrSizes = async () => {
      const [topic] = (await admin.describeTopics(['t']).orThrow()) as TopicDescription[];
      return topic?.partitions.map(({ isr }) => isr.length);
    };
    for (const id of [1, 2, 3]) {
      await expect.poll(() => write().then(isrSizes), { timeout: 60_000 }).toEqual([3, 3, 3]);
      // A broker is judged only after its first response to a probe.
      await delay(1_000).then(write);
      nodes.signal('broker', id, 'SIGSTOP');
      await write();
      expect((await admin.describeCluster()).brokers, `broker ${id} is frozen`).toHaveLength(3);
      expect(await isrSizes()).toEqual([2, 2, 2]);
      nodes.signal('broker', id, 'SIGCONT');
    }
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([0, 1, 2].map((partition) => ({ topic: 't', partition })));
    const read: string[] = [];
    for await (const { value } of consumer) if (read.push(`${value}`) === sent.length) break;
    expect(read.toSorted()).toEqual(sent.toSorted());
  },
);
