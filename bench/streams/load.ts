/**
 * Runs a workload with Naru's Streams; StreamsLoad.java performs the same steps with Kafka Streams. Reads a `Load` as
 * JSON and prints a `Measured`. The time is measured from the first record until the application is closed, so it
 * includes flushing caches and stores.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Streams } from '@naru/streams';
import { topologyOf } from './topologies.ts';
import { restoringId, type StreamsWorkload } from './workloads.ts';

export interface Load extends Pick<StreamsWorkload, 'topology' | 'count' | 'cacheMaxBytes' | 'processingGuarantee'> {
  /** The application id and the output topic. */
  readonly name: string;
  readonly servers: string;
  readonly directory: string;
  /** The duration of the warm-up, in which other applications in the same process read the same input. */
  readonly warmUpMs: number;
}

export interface Measured {
  readonly count: number;
  readonly wallMs: number;
  /** The CPU time of all threads of the process. */
  readonly cpuMs: number;
}

const load: Load = JSON.parse(process.argv[2] as string);

function now(): Omit<Measured, 'count'> {
  const { user, system } = process.cpuUsage();
  return { wallMs: performance.now(), cpuMs: (user + system) / 1_000 };
}

async function run(id: string, output: string, limitMs: number): Promise<Measured> {
  const isRestore = load.topology === 'restore';
  let began = undefined as ReturnType<typeof now> | undefined;
  let counted = 0;
  const begin = (): void => {
    began ??= now();
  };
  const count = (): void => {
    if (counted++ === 0) begin();
  };
  const application = new Streams(topologyOf(load.topology, output, { begin, count }), {
    applicationId: isRestore ? restoringId : id,
    bootstrapServers: load.servers,
    stateDir: join(load.directory, id),
    cacheMaxBytes: load.cacheMaxBytes,
    processingGuarantee: load.processingGuarantee,
    producer: { batchSize: 262_144, lingerMs: 100 },
    consumer: { fetchMaxWaitMs: 50 },
  });
  if (isRestore) {
    application.on('restore', ({ position }) => {
      begin();
      counted = Number(position);
    });
  }
  await application.start();
  while (began === undefined || (counted < load.count && performance.now() - began.wallMs < limitMs)) await delay(10);
  await application.close();
  const ended = now();
  return { count: counted, wallMs: ended.wallMs - began.wallMs, cpuMs: ended.cpuMs - began.cpuMs };
}

for (let leftMs = load.warmUpMs, round = 0; leftMs > 0; round++)
  leftMs -= (await run(`${load.name}-warm-up-${round}`, 'warm-up', leftMs)).wallMs;
console.log(JSON.stringify(await run(load.name, load.name, Number.POSITIVE_INFINITY)));
