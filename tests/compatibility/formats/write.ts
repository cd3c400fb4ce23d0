/**
 * Creates the archive of the current data format: `node tests/compatibility/formats/write.ts FILE`. Run it once for
 * each format, with the version that introduces the format. Existing archives never change.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { batchSizeAt } from '@naru/record';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import { brokerSettings, size, write } from './stored-data.ts';

const [file] = process.argv.slice(2);
if (file === undefined || existsSync(file)) {
  console.error('usage: node tests/compatibility/formats/write.ts FILE; the file must not exist');
  process.exit(2);
}
const dataDirectory = mkdtempSync(join(tmpdir(), 'naru-format-'));
{
  await using cluster = await startLocalCluster({ ...size, brokerSettings, dataDirectory });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  await write(client);
  for (const { name, pid } of cluster.supervisor.statuses)
    if (name.startsWith('broker')) process.kill(pid as number, 9);
}
// As after a power failure, only the journals have the batches of `customers` that follow the first one.
for (const segment of globSync(join(dataDirectory, '*/*/customers-0/*.log'))) {
  truncateSync(segment, batchSizeAt(readFileSync(segment), 0));
}
// Ports and paths are set by the test that opens the archive.
const left = [
  'server.properties',
  'coordinator.properties',
  'cluster.json',
  'node.log',
  'LOG',
  'LOG.old',
  '*.pid',
  '.lock',
].map((name) => `--exclude=${name}`);
execFileSync('tar', ['-czf', file, ...left, '-C', dataDirectory, '.']);
rmSync(dataDirectory, { recursive: true });
