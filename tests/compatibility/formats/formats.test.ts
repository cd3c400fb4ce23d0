import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import { extract } from '../archives.ts';
import { expected, read, size } from './stored-data.ts';

const archives = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.tar.gz'));

test.each(archives)('%s opens completely, and the cluster accepts new records', async (archive) => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'naru-format-'));
  try {
    await extract(join(import.meta.dirname, archive), dataDirectory);
    await using cluster = await startLocalCluster({ ...size, dataDirectory });
    await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
    expect(await read(client)).toEqual(expected);
    await using producer = client.producer({ acks: 'all' });
    expect((await producer.send({ topic: 'orders', partition: 0, value: 'new' })).offset).toBe(1_500n);
  } finally {
    rmSync(dataDirectory, { recursive: true });
  }
});
