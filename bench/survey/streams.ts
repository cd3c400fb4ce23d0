// The part of the survey that times the operators of Streams, beside those of Kafka Streams on the same broker.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { release } from '../kafka/apache-cluster.ts';
import { brokerSettings } from '../streams/broker-settings.ts';
import { ifKafkaIsAvailable } from '../systems.ts';
import { type StreamsCase, streamsCases } from './streams/cases.ts';
import { type Bench, measure } from './streams/measure.ts';
import { Side } from './streams/sides.ts';
import type { SurveyOptions, SurveyPart, Timing } from './timing.ts';

const sources = join(import.meta.dirname, 'streams');
const warmUpMs = 15_000;

export const surveyStreams: SurveyPart = async function* (options) {
  const cases = streamsCases.filter(({ operation }) => options.isSelected(operation));
  if (cases.length === 0) return;
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.use(await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings }));
  const client = cleanup.use(new Client({ bootstrapServers: cluster.bootstrapServers, logger: false }));
  const argv = [cluster.bootstrapServers, join(cluster.dataDirectory, 'state')];
  const sides = [cleanup.use(new Side('naru', [process.execPath, join(sources, 'naru-side.ts'), ...argv]))];
  const compile = () => release.compile(join(sources, 'StreamsSurvey.java'));
  const classes = options.withKafka ? await ifKafkaIsAvailable('Kafka Streams', compile) : undefined;
  if (classes !== undefined) {
    cleanup.defer(() => rmSync(classes, { recursive: true, force: true }));
    const java = ['java', '-Xms1g', '-Xmx1g', '-XX:+UseParallelGC', '-cp', `${classes}:${await release.classPath()}`];
    sides.push(cleanup.use(new Side('java', [...java, 'StreamsSurvey', ...argv])));
  }
  yield* timings(client, sides, cases, options);
};

/** The first side is Naru, and the second is its peer. */
export async function* timings(
  client: Client,
  sides: readonly Side[],
  cases: readonly StreamsCase[],
  { scale, random }: Pick<SurveyOptions, 'scale' | 'random'>,
): AsyncIterable<Timing | Error> {
  const transactional = client.producer({ transactionalId: 'survey', batchSize: 262_144, lingerMs: 100 });
  const bench: Bench = { client, transactional, signals: client.producer({ lingerMs: 0 }), random, scale };
  let runs = 0;
  const time = async (one: StreamsCase): Promise<Timing | Error> => {
    const { operation, records = 5_000, partitions, query } = one;
    // An input takes as long as its size demands, so a shorter survey needs smaller ones.
    const small = Math.round((records / 10) * Math.min(1, Math.max(0.2, scale)));
    const sizes = [small, 10 * small, 100 * small];
    try {
      const running = partitions === undefined ? sides : sides.slice(0, 1);
      const [naru = [], peer] = await measure(bench, running, one, { inputs: `case-${runs++}`, sizes });
      return { operation, input: query === undefined ? 'records' : 'calls and records', sizes, naru, peer };
    } catch (cause) {
      await Promise.all(sides.map((side) => side.restart()));
      return new Error(`${operation}: ${(cause as Error).message}`, { cause });
    }
  };
  await transactional.initTransactions();
  // Every seventh case from the first aggregation on, so that the warm-up has all kinds of stores.
  const endMs = performance.now() + warmUpMs * scale;
  for (let n = 0; n < cases.length && performance.now() < endMs; n++) await time(cases[(28 + 7 * n) % cases.length]!);
  for (const one of cases) yield await time(one);
}
