// Java's share consumer on Naru and on a warm Apache Kafka, with three replicas.
import { randomUUID } from 'node:crypto';
import { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { hasSettled, warmUpNote } from '../load/measurements.ts';
import { mediansOf, type Reading } from '../queues/meter.ts';
import { addJobs, work } from '../queues/sdk-jobs.ts';
import { ShareLoad } from '../queues/share-load.ts';
import { type Aim, atLeast, atMost, type Figure } from '../report.ts';
import { ifKafkaIsAvailable, type Settings, startKafka, startNaru } from '../systems.ts';
import { kafkaSettings, type LoadOptions } from './load.ts';

type Measured = Record<'one' | 'many' | 'first' | 'single', Reading> & {
  readonly warmUpSeconds: number;
  readonly isWarm: boolean;
};

/** Kafka assigns partitions in the second heartbeat. Except for the time to the first record, it is sent sooner. */
const heartbeatMs = '500';
const runsPerRound = 5;
const oneAtATime = '--command-property share.acquire.mode=record_limit --command-property max.poll.records=1';

export async function benchShareConsumers(options: LoadOptions): Promise<Figure[]> {
  await using load = await ifKafkaIsAvailable('share consumers', ShareLoad.launch);
  if (load === undefined) return [];
  // Kafka runs first, because its long warm-up also warms the client.
  const kafka = options.withKafka ? await measure(true, load, options) : undefined;
  const naru = await measure(false, load, options);
  const figure = (name: string, unit: string, pick: (measured: Measured) => number, aim?: Aim): Figure => ({
    name,
    unit,
    aim,
    value: pick(naru),
    kafka: kafka && pick(kafka),
  });
  const shapes = [
    ['one', '1 consumer, 1 partition'],
    ['many', '6 consumers, 3 partitions'],
  ] as const;
  const unsettled = Object.entries({ Naru: naru, Kafka: kafka }).flatMap(([title, each]) =>
    each?.isWarm === false ? title : [],
  );
  return [
    { ...figure('Warm-up', 's', ({ warmUpSeconds }) => warmUpSeconds), note: warmUpNote(unsettled) },
    ...shapes.flatMap(([shape, title]) => [
      figure(`${title}: consumed`, 'records/s', (each) => each[shape].rate, atLeast(1, 'kafka')),
      {
        ...figure(`${title}: CPU per record`, 'µs', (each) => each[shape].cpu, atMost(0.5, 'kafka')),
        note: kafka && `JVM compilers: ${kafka[shape].compiler.toFixed(0)} % of Kafka's CPU time`,
      },
    ]),
    figure('First record of a new group', 'ms', ({ first }) => first.firstMs, atMost(0.2, 'kafka')),
    {
      ...figure(
        'One record at a time: received per record',
        'bytes',
        ({ single }) => single.bytes,
        atMost(0.1, 'kafka'),
      ),
      note: "The SDK's worker on Naru, and Java's consumer on Kafka",
    },
  ];
}

async function measure(isKafka: boolean, load: ShareLoad, options: LoadOptions): Promise<Measured> {
  const { scale, runs, overrides, warmUpSeconds: secondsMax = (isKafka ? 480 : 120) * scale } = options;
  const settings = { 'group.share.min.heartbeat.interval.ms': heartbeatMs, ...(isKafka ? kafkaSettings : overrides) };
  await using system = await (isKafka ? startKafka : startNaru)({ settings });
  await using client = new Client({ ...system.clientSettings, logger: false });
  const records = Math.max(10_000, Math.ceil(200_000 * scale));
  for (const [name, partitions] of Object.entries({ one: 1, many: 3 })) {
    await createTopic(client, { name, partitions, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } });
    // No partition runs empty during a run, which would leave its consumers idle.
    await addJobs(client, name, records * partitions, partitions);
  }
  const quick: Settings = { 'share.heartbeat.interval.ms': heartbeatMs };
  const consume = async (count: number, flags: string, groupSettings = quick): Promise<Reading> => {
    const [name, set] = [randomUUID(), { 'share.auto.offset.reset': 'earliest', ...groupSettings }];
    await client
      .admin()
      .incrementalAlterConfigs([{ resource: { type: 'group', name }, set }])
      .orThrow();
    return load.consume(system, count, `--group ${name} ${flags}`);
  };
  const one = (): Promise<Reading> => consume(records, '--topic one');
  const many = (): Promise<Reading> => consume(records, '--topic many --threads 6');
  const startMs = performance.now();
  const elapsed = (): number => Math.round((performance.now() - startMs) / 1_000);
  let isWarm = false;
  for (const costs: number[] = []; !isWarm && elapsed() < secondsMax; ) {
    // A single run takes about a second, and its noise would end the warm-up too early.
    const { one: a, many: b } = await mediansOf(runsPerRound, { one, many });
    const compilers = (a.compiler + b.compiler) / 2 || 0;
    costs.push(Math.sqrt(a.cpu * b.cpu));
    console.error(`  warm-up: ${costs.at(-1)?.toFixed(1)} µs per record, JVM compilers ${compilers.toFixed(0)} %`);
    isWarm = hasSettled(costs, compilers);
  }
  const warmUpSeconds = elapsed();
  const medians = await mediansOf(runs, { one, many, first: () => consume(1, '--topic one', {}) });
  const jobs = 500;
  const single = await (isKafka
    ? consume(jobs, `--topic one ${oneAtATime}`)
    : work(system, { topic: 'one', jobs, concurrency: 1 }));
  return { ...medians, single, warmUpSeconds, isWarm };
}
