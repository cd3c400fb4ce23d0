import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { extract, recorded, temporaryDirectory } from '../archives.ts';
import { expectedQueue, resumeQueue } from './stored-queue.ts';

// The archive is the directory of such a cluster after `writeQueue`, with version 0 of the records.
test('a share group continues with its stored progress', async () => {
  await using directory = await temporaryDirectory();
  await extract(recorded('share-groups/data.tar.gz'), directory.path);
  await using cluster = await startCluster({ brokers: 1, dataDirectory: directory.path });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  expect(await resumeQueue(client)).toMatchObject(expectedQueue);
});
