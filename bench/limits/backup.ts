/**
 * What a backup to a directory costs a cluster of three brokers:
 * `node bench/limits/backup.ts load|hold|idle|memory [SCALE]`. The scale multiplies durations and sizes.
 */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Client } from '@naru/client';
import { type backup, backupMethods, createRpc } from '@naru/rpc';
import { createNodeRuntime } from '@naru/runtime/node';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { atMost, type Figure, formatTable, median, quantile } from '../report.ts';
import { costOf, memoryTolerance, peakMebibytesOf } from '../usage.ts';
import { runWorkload } from '../worker.ts';

const benchmarks: Readonly<Record<string, () => Promise<Figure[]>>> = { load, hold, idle, memory };
const benchmark = benchmarks[process.argv[2] ?? ''];
const scale = Number(process.argv[3] ?? 1);
if (benchmark === undefined || !(scale > 0)) throw new Error('usage: backup.ts load|hold|idle|memory [SCALE]');

type Sample = Readonly<Record<'p99Ms' | 'cpuUs', number>>;

const topic = 'saved';
const defaultIntervalSeconds = 300;

await using cluster = await startLocalCluster();
await using client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
const producer = client.producer({ acks: 'all' });
const directory = join(cluster.dataDirectory, 'store');
const url = pathToFileURL(directory).href;
console.log(formatTable(await benchmark()));

/** The phases alternate on one cluster. Uploads take the same share of the time as with the default interval. */
async function load(): Promise<Figure[]> {
  const partitions = 12;
  const intervalMs = Math.round(10_000 * scale);
  await createTopic(topic, partitions);
  const measure = async (): Promise<Sample> => {
    let latencies: Float64Array = new Float64Array();
    const { cpuSeconds } = await costOf(pidsOf(''), async () => {
      latencies = await produceDuring(sleep(intervalMs), partitions);
    });
    return { p99Ms: quantile(latencies, 0.99), cpuUs: (1e6 * cpuSeconds) / latencies.length };
  };
  await measure();
  const runs: Record<'without' | 'with a backup' | 'with the store down', Sample>[] = [];
  for (let run = 0; run < 3; run++) {
    const without = await measure();
    await savePoint('enableBackup', { url, intervalMs });
    // The measured interval then has one round in its middle, which uploads the records of a whole interval.
    await produceDuring(sleep(intervalMs / 2), partitions);
    const working = await measure();
    renameSync(directory, `${directory}-away`);
    runs.push({ without, 'with a backup': working, 'with the store down': await measure() });
    if ((await call('describeBackup')).problem === '') throw new Error('no round has met the outage');
    renameSync(`${directory}-away`, directory);
    await call('disableBackup');
  }
  return (['with a backup', 'with the store down'] as const).flatMap((phase) => {
    const compared = (key: keyof Sample) => ({
      value: median(runs.map((run) => run[phase][key])),
      limit: { name: 'no backup', value: median(runs.map((run) => run.without[key])) },
    });
    return [
      { name: `produce p99 ${phase}`, ...compared('p99Ms'), unit: 'ms', aim: atMost(1.25, 'limit') },
      { name: `CPU per KiB ${phase}`, ...compared('cpuUs'), unit: 'µs', aim: atMost(1.4, 'limit') },
    ];
  });
}

async function hold(): Promise<Figure[]> {
  const partitions = Math.ceil(1_000 * scale);
  await createTopic(topic, partitions);
  await savePoint('enableBackup', { url });
  const holdsMs: number[] = [];
  const roundsSeconds: number[] = [];
  const rounds = async (): Promise<void> => {
    for (let round = 0; round < 5; round++) {
      await sleep(2_000);
      roundsSeconds.push((await costOf([], () => savePoint('requestBackupPoint'))).seconds);
      holdsMs.push(Math.max(...(await Promise.all([0, 1, 2].map(heldMsOf)))));
    }
  };
  await produceDuring(rounds(), partitions);
  const note = `median of the longest hold in each round; the maximum was ${Math.max(...holdsMs).toFixed(0)} ms`;
  return [
    { name: `hold with ${partitions} busy partitions`, value: median(holdsMs), unit: 'ms', aim: atMost(50), note },
    { name: `round with ${partitions} busy partitions`, value: median(roundsSeconds), unit: 's' },
  ];
}

/** The backup does nothing between rounds, so the cost of one round is spread over the default interval. */
async function idle(): Promise<Figure[]> {
  const partitions = Math.ceil(1_000 * scale);
  for (let i = 0; i < 10; i++) await createTopic(`${topic}-${i}`, partitions);
  await sleep(20_000 * scale);
  const rest = await costOf(pidsOf(''), () => sleep(10_000));
  const share = rest.cpuSeconds / rest.seconds;
  await savePoint('enableBackup', { url });
  const round = await costOf(pidsOf(''), () => savePoint('requestBackupPoint').then(() => sleep(5_000)));
  const added = (round.cpuSeconds - share * round.seconds) / defaultIntervalSeconds;
  const limit = { name: 'no backup', value: 100 * share };
  const name = `idle CPU with ${10 * partitions} partitions`;
  return [{ name, value: 100 * (share + added), unit: '% of a core', limit, aim: atMost(1.1, 'limit') }];
}

/** The brokers restart before each upload, so that the peak is not that of the producer's load. */
async function memory(): Promise<Figure[]> {
  await createTopic(topic, 12);
  const upload = async (mebibytes: number) => {
    const settings = { 'batch.size': 65_536, 'linger.ms': 5, acks: 'all' };
    const records = Math.round(1_024 * mebibytes * scale);
    await runWorkload(cluster.bootstrapServers, { kind: 'produce', topic, records, recordBytes: 1_024, settings });
    for (const id of [1, 2, 3]) await cluster.supervisor.restart(`broker-${id}`);
    await sleep(3_000);
    const { seconds, cpuSeconds } = await costOf(pidsOf(''), () => savePoint('enableBackup', { url }));
    await call('disableBackup');
    const peak = Math.max(...pidsOf('broker').map(peakMebibytesOf));
    return { peak, rate: records / 1_024 / seconds, cpuUs: (1e6 * cpuSeconds) / records };
  };
  const small = await upload(120);
  const large = await upload(1_200);
  const limit = { name: 'a tenth of the data', value: small.peak };
  return [
    { name: 'peak memory of a broker', value: large.peak, unit: 'MiB', limit, aim: atMost(memoryTolerance, 'limit') },
    { name: 'rate of a round', value: large.rate, unit: 'MiB/s' },
    { name: 'CPU per saved KiB', value: large.cpuUs, unit: 'µs' },
  ];
}

/** Sends 10 KiB every 5 ms without waiting, so that a stall counts for every record. Returns the sorted latencies. */
async function produceDuring(work: Promise<unknown>, partitions: number): Promise<Float64Array> {
  const value = Buffer.alloc(1_024);
  const latencies: Promise<number>[] = [];
  const timer = setInterval(() => {
    const sentMs = performance.now();
    for (let i = 0; i < 10; i++) {
      const sent = producer.send({ topic, partition: latencies.length % partitions, value });
      latencies.push(sent.then(() => performance.now() - sentMs));
    }
  }, 5);
  await work.finally(() => clearInterval(timer));
  return Float64Array.from(await Promise.all(latencies)).sort();
}

async function createTopic(name: string, partitions: number): Promise<void> {
  await client
    .admin()
    .createTopics([{ name, partitions, replicationFactor: 3 }])
    .orThrow();
  await producer.sendMany(
    Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition, value: 'a' })),
  );
}

async function savePoint(name: 'enableBackup' | 'requestBackupPoint', request: object = {}): Promise<void> {
  let status = await call(name, request);
  const { requestedRound } = status;
  for (; status.endedRound < requestedRound; status = await call('describeBackup')) await sleep(200);
  if (status.problem !== '') throw new Error(`the point is not complete: ${status.problem}`);
}

async function call(name: keyof typeof backupMethods, request: object = {}): Promise<backup.BackupStatus> {
  const method = backupMethods[name] as typeof backupMethods.enableBackup;
  const [host = '', port] = cluster.bootstrapServers.split(/[:,]/);
  const channel = await createRpc(createNodeRuntime()).connect({ host, port: Number(port) });
  const { status, errorMessage } = await channel
    .call(method, { ...method.request.decode(new Uint8Array()), ...request })
    .finally(() => channel.close());
  if (status === undefined) throw new Error(errorMessage);
  return status;
}

async function heldMsOf(brokerIndex: number): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${9404 + cluster.layout.portOffset + 10 * brokerIndex}/metrics`);
  return 1_000 * Number(/^naru_backup_hold_seconds (.*)$/m.exec(await response.text())?.[1]);
}

function pidsOf(prefix: string): number[] {
  return cluster.supervisor.statuses.filter(({ name }) => name.startsWith(prefix)).flatMap(({ pid }) => pid ?? []);
}
