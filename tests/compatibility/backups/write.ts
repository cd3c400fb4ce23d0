/**
 * Creates the archive of the current backup format: `node tests/compatibility/backups/write.ts FILE`. Run it once for
 * each format, with the version that introduces the format. Existing archives never change.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import { launcher } from '../../harness/processes.ts';
import { temporaryDirectory } from '../archives.ts';
import { brokerSettings, size, write } from '../formats/stored-data.ts';

const [file] = process.argv.slice(2);
if (file === undefined || existsSync(file)) {
  console.error('usage: node tests/compatibility/backups/write.ts FILE; the file must not exist');
  process.exit(2);
}
await using store = await temporaryDirectory();
const settings = { ...brokerSettings, 'transaction.state.log.num.partitions': '2' };
await using cluster = await startLocalCluster({ ...size, brokerSettings: settings });
await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
const backup = (action: string) =>
  execFileSync(launcher('naru'), ['backup', action, '--bootstrap-server', cluster.bootstrapServers]);
const admin = client.admin();
await write(client);
await admin.enableBackup({ url: pathToFileURL(store.path).href, objectBytes: 256 });
backup('now');
await admin.createTopics([{ name: 'payments', partitions: 1, configs: { 'retention.ms': -1 } }]).orThrow();
// These aborted batches are enough objects for pages of two levels.
const filler = await client.producer({ transactionalId: 'filler', lingerMs: 0 }).transaction();
for (let i = 0; i < 300; i++) await filler.send({ topic: 'payments', value: 'aborted'.repeat(40) });
await filler.abort();
for (const value of ['open', 'abort', 'commit'] as const) {
  const transaction = await client.producer({ transactionalId: value }).transaction();
  await transaction.send({ topic: 'payments', value });
  if (value !== 'open') await transaction[value]();
}
backup('now');
backup('disable');
execFileSync('tar', ['-czf', file, '--owner=0', '--group=0', '-C', store.path, '.']);
