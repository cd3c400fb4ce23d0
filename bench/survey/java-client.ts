// The part of the survey that times whole tasks of Kafka's Java client, each of which needs several APIs.
import { join } from 'node:path';
import { JavaProgram } from '../kafka/java-program.ts';
import { ifKafkaIsAvailable, type System } from '../systems.ts';
import { compare, type Operation, type Timer } from './comparison.ts';
import { repeated, type SurveyOptions, type Timing } from './timing.ts';

const task = (operation: string, input?: string, sizes = [1]): Operation => ({
  operation,
  input,
  sizes,
  hasPeer: true,
});

/** Operations.java has their code. With several clients, one execution is one call of each. */
const operations: readonly Operation[] = [
  ...['json', 'small-batches', 'large-records'].map((records) => task(`replay-${records}`)),
  task('seek'),
  task('offsets-for-times'),
  task('end-offsets', 'partitions', [1, 30, 300]),
  ...['none', 'gzip', 'snappy', 'lz4', 'zstd'].map((codec) => task(`send-${codec}`, 'records', [10, 500, 5_000])),
  task('send', 'producers', [1, 3, 30]),
  task('send-bytes', 'bytes', [1_000, 80_000, 800_000]),
  task('fan-out', 'consumers', [1, 2, 20]),
  task('commit', 'consumers', [1, 2, 20]),
  task('transaction', 'producers', [1, 2, 20]),
  task('jobs', 'jobs in a poll', [1, 10, 100]),
  task('new-producer'),
  task('new-group'),
  task('new-topic', 'partitions', [1, 3, 30]),
];

export async function* surveyJavaClient(options: SurveyOptions): AsyncIterable<Timing | Error> {
  const source = join(import.meta.dirname, 'Operations.java');
  await using java = await ifKafkaIsAvailable("Java's client", () => JavaProgram.launch(source));
  if (java === undefined) return;
  const seed = Math.floor(options.random() * 2 ** 48);
  const open = async ({ bootstrapServers, pids }: System): Promise<Timer<Operation>> => {
    await java.ask('connect', bootstrapServers, seed);
    return {
      async time({ operation }, size, durationMs) {
        try {
          await java.ask('open', operation, size);
          let executions = 0;
          const run = async (): Promise<void> => {
            ({ executions } = await java.ask<{ executions: number }>('run', durationMs));
          };
          const { elapsedMs, cpuMs, memoryMiB } = await repeated(run, { pids, durationMs: 0 });
          return { elapsedMs: elapsedMs / executions, cpuMs: cpuMs / executions, memoryMiB };
        } finally {
          await java.ask('close');
        }
      },
      [Symbol.asyncDispose]: async () => {},
    };
  };
  // By default, a new group waits three seconds for further members, and a share consumer five for its assignment.
  const settings = {
    'group.initial.rebalance.delay.ms': '0',
    'group.share.heartbeat.interval.ms': '200',
    'group.share.min.heartbeat.interval.ms': '200',
  };
  yield* compare({ operations, settings, open, durationMs: 400 }, options);
}
