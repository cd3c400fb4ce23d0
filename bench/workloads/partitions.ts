import { setTimeout as delay } from 'node:timers/promises';
import { Client, type PartitionDescription } from '@naru/client';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { type Aim, atMost, type Figure } from '../report.ts';
import { ifKafkaIsAvailable, type System, startKafka, startNaru, until, untilQuiet } from '../systems.ts';
import { type Cost, costOf, openFilesLimitOf, openFilesOf, residentMebibytesOf } from '../usage.ts';

const topics = Array.from({ length: 10 }, (_, i) => `wide-${i}`);
/** The creation of this many topics is the smaller count, against which linearity is checked. */
const firstTopics = 2;
const brokerId = 3;
const timeoutMs = 180_000;

const steps = [
  'createSeconds',
  'createCpuSeconds',
  'cpuMsEach',
  'firstCpuMsEach',
  'writeSeconds',
  'idlePercent',
  'mebibytes',
  'openFiles',
  'openFilesLimit',
  'failoverSeconds',
  'restartSeconds',
  'stopSeconds',
  'stopAllSeconds',
] as const;
type Result = Record<(typeof steps)[number], number>;

/** Takes 10,000 partitions with three replicas through creation, idleness, a crash and a stop, on both systems. */
export async function benchManyPartitions(scale: number, withKafka: boolean): Promise<Figure[]> {
  const perTopic = Math.ceil(1_000 * scale);
  const naru = await measure('Naru', startNaru, perTopic);
  const kafka = withKafka
    ? await ifKafkaIsAvailable("Kafka's partitions", () => measure('Kafka', startKafka, perTopic))
    : undefined;
  const count = `${(perTopic * topics.length).toLocaleString('en-US')} partitions`;
  const row = (name: string, key: keyof Result, unit: string, ...aim: Aim[]): Figure => ({
    name: `${count}: ${name}`,
    value: naru[key],
    unit,
    kafka: kafka?.[key],
    aim,
  });
  const halfOfKafka = atMost(0.5, 'kafka');
  return [
    row('creation', 'createSeconds', 's', atMost(14.7)),
    row('creation, CPU', 'createCpuSeconds', 's', atMost(27)),
    {
      ...row('creation, CPU per partition', 'cpuMsEach', 'ms', atMost(1.2, 'limit')),
      limit: { name: 'first fifth', value: naru.firstCpuMsEach },
    },
    row('a first record in each', 'writeSeconds', 's'),
    row('idle cluster', 'idlePercent', '% of a core', atMost(5)),
    row('memory of a broker', 'mebibytes', 'MiB', atMost(300)),
    {
      // A broker's budget for files is a quarter of the limit, and the count also includes its connections.
      ...row('open files of a broker', 'openFiles', 'files', atMost(0.3, 'limit')),
      limit: { name: 'process limit', value: naru.openFilesLimit },
    },
    row('leaders moved after kill -9', 'failoverSeconds', 's', halfOfKafka, atMost(1.8)),
    row('restart after kill -9, until in sync', 'restartSeconds', 's', halfOfKafka, atMost(8.7)),
    row('orderly stop of a broker', 'stopSeconds', 's', halfOfKafka),
    { ...row('orderly stop of the cluster', 'stopAllSeconds', 's', atMost(8.7)), kafka: undefined },
  ];
}

/** If a step fails, the figures of the earlier steps are kept, and the others are not measured. */
async function measure(name: string, start: () => Promise<System>, perTopic: number): Promise<Result> {
  const result = Object.fromEntries(steps.map((step) => [step, Number.NaN])) as Result;
  await using system = await start();
  try {
    await measureCreation(system, perTopic, result);
    // The garbage collections that follow the load are not part of the idle cost.
    await delay(20_000);
    const idle = await costOf(system.pids, () => delay(15_000));
    result.idlePercent = (100 * idle.cpuSeconds) / idle.seconds;
    result.mebibytes = Math.max(...system.brokerPids.map(residentMebibytesOf));
    result.openFiles = Math.max(...system.brokerPids.map(openFilesOf));
    result.openFilesLimit = Math.min(...system.brokerPids.map(openFilesLimitOf));
    await measureFailures(system, result);
  } catch (error) {
    console.error(`Not all steps with many partitions were measured on ${name}: ${(error as Error).message}`);
    process.exitCode = 1;
  }
  return result;
}

async function measureCreation(system: System, partitions: number, result: Result): Promise<void> {
  await using client = new Client({ bootstrapServers: system.bootstrapServers, logger: false });
  await using consumer = client.consumer();
  const all = (topic: string) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
  const create = async (names: readonly string[]): Promise<Cost> => {
    const busy = await costOf(system.pids, async () => {
      for (const name of names) {
        await createTopic(client, { name, partitions, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } });
        // Kafka answers before its logs exist, so a topic counts as created when every leader reports an offset.
        await until(`${name} has leaders`, async () => Boolean(await consumer.endOffsets(all(name))));
      }
    });
    const rest = await costOf(system.pids, () => untilQuiet(system));
    return { seconds: busy.seconds, cpuSeconds: busy.cpuSeconds + rest.cpuSeconds };
  };
  await untilQuiet(system);
  const [first, others] = [await create(topics.slice(0, firstTopics)), await create(topics.slice(firstTopics))];
  result.createSeconds = first.seconds + others.seconds;
  result.createCpuSeconds = first.cpuSeconds + others.cpuSeconds;
  result.firstCpuMsEach = (1_000 * first.cpuSeconds) / (firstTopics * partitions);
  result.cpuMsEach = (1_000 * result.createCpuSeconds) / (topics.length * partitions);
  await using producer = client.producer({ acks: 'all' });
  result.writeSeconds = await secondsOf(async () => {
    for (const topic of topics) await producer.sendMany(all(topic).map((target) => ({ ...target, value: 'record' })));
  });
  await untilQuiet(system);
}

async function measureFailures(system: System, result: Result): Promise<void> {
  // The observer connects to the first broker, which keeps running.
  await using client = new Client({ bootstrapServers: system.bootstrapServers.split(',')[0] ?? '', logger: false });
  // Polling one topic at a time keeps the observer's own load small.
  const untilAll = async (what: string, holds: (partition: PartitionDescription) => boolean): Promise<void> => {
    for (const topic of topics) await until(what, async () => (await partitionsOf(client, topic)).every(holds));
  };
  const untilInSync = (): Promise<void> => untilAll('all replicas are in sync', ({ isr }) => isr.length === 3);
  const restart = (): Promise<unknown> => Promise.all([system.startBroker(brokerId), untilInSync()]);
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    const pid = system.brokerPids[brokerId - 1] as number;
    process.kill(pid, signal);
    if (!(await waitUntil(() => !system.pids.includes(pid), timeoutMs))) throw new Error('the broker did not exit');
  };
  await untilInSync();
  result.failoverSeconds = await secondsOf(async () => {
    await end('SIGKILL');
    await untilAll('all leaders have moved', ({ leader }) => leader !== undefined && leader !== brokerId);
  });
  await untilAll('the broker has left every ISR', ({ isr }) => !isr.includes(brokerId));
  result.restartSeconds = await secondsOf(restart);
  // The broker gets its partitions back, so that it has to hand them over when it stops.
  await client.admin().electLeaders('preferred').settled();
  await untilAll('the preferred replicas lead', ({ leader, replicas }) => leader === replicas[0]);
  await untilQuiet(system);
  result.stopSeconds = await secondsOf(() => end('SIGTERM'));
  if (system.stop === undefined) return;
  await restart();
  result.stopAllSeconds = await secondsOf(system.stop);
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  return (await costOf([], work)).seconds;
}
