/**
 * The memory that a round of the backup adds to a broker, with 600 and with 6,000 partitions:
 * `node bench/limits/backup-memory.ts [CHECKOUT]`. Each partition has one new record, so that the buffers of large
 * uploads do not hide what grows with the partitions.
 */
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { askProbe, probeOptions } from '../../tests/harness/aged/probe-client.ts';
import { batchOf, produce } from '../../tests/harness/aged/requests.ts';
import { SmallCluster } from '../../tests/harness/aged/small-cluster.ts';
import { chunks, host, inParallel, patienceMs, retry, Wire } from '../../tests/harness/aged/wire.ts';
import { mebibyte, range } from '../../tests/harness/expensive-requests.ts';
import type { NodeProcess } from '../../tests/harness/node-process.ts';
import { atMost, type Figure, formatTable } from '../report.ts';
import { bytesReadBy } from '../usage.ts';

const partitionsPerTopic = 4;
const idleBytesMax = 20_000;
const node = { root: resolve(process.argv[2] ?? join(import.meta.dirname, '../..')), heapMiB: 400 };

async function measure(partitions: number): Promise<Figure[]> {
  await using cluster = await SmallCluster.prepare(node, [{ ...node, nodeOptions: probeOptions }]);
  await cluster.start();
  using wire = new Wire(cluster.ports, () => 'bench');
  await using client = new Client({ bootstrapServers: `${host}:${cluster.ports[0]}`, logger: false });
  const broker = cluster.brokers[0] as NodeProcess;
  const [admin, pid] = [client.admin(), broker.pid as number];
  const topics = range(partitions / partitionsPerTopic).map((i) => ({ name: `t${i}`, partitions: partitionsPerTopic }));
  for (const some of chunks(topics, 100)) await admin.createTopics(some, { timeoutMs: patienceMs }).orThrow();
  // The probe keeps the processor busy, but reads nothing.
  const untilIdle = async (): Promise<void> => {
    for (let before = 0; bytesReadBy(pid) - before > idleBytesMax; await sleep(3_000)) before = bytesReadBy(pid);
  };
  const write = (): Promise<void> =>
    inParallel(topics.length, 8, (i) => retry(() => produce(wire, `t${i}`, batchOf(['value'])))).then(untilIdle);
  const url = `file://${join(broker.directory, '../backup')}`;
  /** Includes the check of the store and the expiry that follow the round. */
  const round = async (number: number): Promise<void> => {
    await (number === 1
      ? admin.enableBackup({ url, intervalMs: 3_600_000, retainedPoints: 1 })
      : admin.requestBackupPoint());
    while (((await admin.describeBackup())?.lastComplete?.round ?? 0) < number) await sleep(1_000);
    await untilIdle();
  };
  const figures: Figure[] = [];
  for (const [i, name] of ['first round', 'second round'].entries()) {
    await write();
    await askProbe(broker, 'watch');
    await round(i + 1);
    for (const [command, part] of Object.entries({ addedHeap: 'heap', added: 'heap and buffers' }))
      figures.push({ name: `${name}: ${part}`, value: (await askProbe(broker, command)) / mebibyte, unit: 'MiB' });
  }
  return figures;
}

const [few, many] = [await measure(600), await measure(6_000)];
const compared = many.map((figure, i) => ({
  ...figure,
  limit: { name: '600 partitions', value: few[i]?.value ?? Number.NaN },
  aim: atMost(2, 'limit'),
}));
console.log(formatTable(compared));
