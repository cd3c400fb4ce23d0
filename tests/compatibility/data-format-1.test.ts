import { glob, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { extract, recorded, temporaryDirectory } from './archives.ts';
import { recordsOf } from './formats/stored-data.ts';
import { type RestoredCluster, restoreCluster } from './restored-cluster.ts';

test('the records, settings and groups that release 0.1.0 stored are intact, and clients continue', async () => {
  await using directory = await temporaryDirectory();
  await extract(recorded('0.1.0/data.tar.gz'), directory.path);
  for await (const file of glob(join(directory.path, '*/*.properties'))) {
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll('DATA', directory.path));
  }
  await using cluster = await restoreCluster(directory.path);
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers, protocol: 'kafka' });

  // The orders have headers and use all five codecs.
  const orders = (await readTopic(client, 'orders', 4)).map(({ topic, partition, offset, key, value, headers }) =>
    [topic, partition, offset, key, value, headers.map((header) => header.join('=')).join(',')].join('\t'),
  );
  expect(orders.sort()).toEqual(linesOf(gunzipSync(await readFile(recorded('0.1.0/orders.tsv.gz')))));

  const compacted = new Map((await readTopic(client, 'customers', 2)).map(({ key, value }) => [`${key}`, value]));
  const customers = [...compacted].filter(([, value]) => value?.length).map((entry) => entry.join('\t'));
  expect(customers.sort()).toEqual(linesOf(await readFile(recorded('0.1.0/customers.tsv'))));

  expect(await cluster.tool('kafka-topics.sh', '--describe', '--topic', 'orders')).toContain('retention.ms=-1');
  // One group uses the classic protocol, and the other group uses server-side assignment.
  expect(await committedOffsets(cluster, 'billing')).toEqual(['0:0', '1:333', '2:267']);
  expect(await committedOffsets(cluster, 'shipping')).toEqual(['0:350', '1:333', '2:317']);

  // The new record is the last one of its partition, so the group must read 400 old records and then this one.
  await using producer = client.producer({ acks: 'all' });
  await producer.send({ topic: 'orders', partition: 0, key: 'new', value: 'new' });
  const consume = ['--topic', 'orders', '--group', 'billing', '--timeout-ms', '6000'];
  const remaining = linesOf(await cluster.tool('kafka-console-consumer.sh', ...consume));
  expect(remaining).toHaveLength(401);
  expect(remaining).toContain('new');
}, 300_000);

function readTopic(client: Client, topic: string, partitions: number): ReturnType<typeof recordsOf> {
  return recordsOf(
    client,
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
  );
}

function linesOf(text: Buffer | string): string[] {
  return text.toString().trimEnd().split('\n');
}

/** Returns `PARTITION:OFFSET` for each partition of `orders`. */
async function committedOffsets(cluster: RestoredCluster, group: string): Promise<string[]> {
  const table = await cluster.tool('kafka-consumer-groups.sh', '--describe', '--group', group);
  return Array.from(
    table.matchAll(/^\S+ +orders +(\d+) +(\S+)/gm),
    ([, partition, offset]) => `${partition}:${offset}`,
  );
}
