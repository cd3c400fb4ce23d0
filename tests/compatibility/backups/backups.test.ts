import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { backupFormat } from '@naru/broker/backup';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { freePortOffset } from '../../harness/ports.ts';
import { runTool } from '../../harness/processes.ts';
import { extract, temporaryDirectory } from '../archives.ts';
import { expected, read } from '../formats/stored-data.ts';
import { restoreCluster } from '../restored-cluster.ts';

const archives = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.tar.gz'));

test('the current format has an archive', () => {
  expect(archives).toContain(`format-${backupFormat}.tar.gz`);
});

test.each(archives)('the backup in %s is restored completely', { timeout: 120_000 }, async (archive) => {
  await using directory = await temporaryDirectory();
  const [store, data] = [join(directory.path, 'store'), join(directory.path, 'data')];
  await extract(join(import.meta.dirname, archive), store);
  const layout = ['--brokers=1', '--coordinators=1', `--port-offset=${await freePortOffset(1, 1)}`];
  const restored = await runTool('naru', ['backup', 'restore', store, '--data-dir', data, ...layout]);
  expect(restored).toMatchObject({ status: 0, stderr: '' });
  // The committed offsets must not expire as the archive ages.
  await using cluster = await restoreCluster(data, ['--override=offsets.retention.minutes=52560000']);
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  expect(await read(client)).toEqual(expected);
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([{ topic: 'payments', partition: 0 }]);
  expect((await consumer.poll(30_000)).map(({ value }) => String(value))).toEqual(['commit']);
  expect((await client.producer().send({ topic: 'orders', partition: 0, value: 'new' })).offset).toBe(1_500n);
});
