// Times every method of the SDK's admin, on Naru and then on Apache Kafka.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseProperties } from '@naru/config';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { ifKafkaIsAvailable, startKafka, startNaru } from '../systems.ts';
import { type Case, defaultSizes } from './admin/case.ts';
import { cases } from './admin/cases.ts';
import { type Servers, Site } from './admin/site.ts';
import { type Cost, repeated, type SurveyOptions, type SurveyPart } from './timing.ts';

const settings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  // The cases elect the leaders themselves.
  'auto.leader.rebalance.enable': 'false',
};
const measuredMs = 120;
/** For each size. Kafka's compilers need longer. */
const warmUpMs = { naru: 60, kafka: 240 };
/** A warm-up that lasts this long is the measurement, and the smaller sizes have been its warm-up. */
const longMs = 800;

/** The costs by size, or the first error. */
type Results = Map<string, Cost[] | Error>;

export const surveyAdmin: SurveyPart = async function* (options) {
  const selected = Object.entries(cases).filter(([method]) => options.isSelected(method));
  const equipped = selected.filter(([, one]) => one.needs === 'equipment');
  const plain = selected.filter(([, one]) => one.needs !== 'equipment');
  const shared = plain.filter(([, one]) => options.withKafka && !one.isNaruOnly);
  const naru = new Map([
    ...(await measureOn(() => startNaru({ settings }), plain, warmUpMs.naru, options)),
    ...(await measureOn(startEquipped, equipped, warmUpMs.naru, options)),
  ]);
  const onKafka = (): Promise<Results> => measureOn(() => startKafka({ settings }), shared, warmUpMs.kafka, options);
  const kafka = shared.length === 0 ? undefined : await ifKafkaIsAvailable('the admin on Kafka', onKafka);
  for (const [operation, one] of selected) {
    const [own = [], peer] = [naru.get(operation), kafka?.get(operation)];
    if (peer instanceof Error) yield new Error(`${operation} on Kafka: ${peer.message}`, { cause: peer });
    if (own instanceof Error) yield new Error(`${operation}: ${own.message}`, { cause: own });
    else
      yield {
        operation,
        input: one.input,
        sizes: sizesOf(one),
        naru: own,
        peer: Array.isArray(peer) ? peer : undefined,
      };
  }
};

function sizesOf({ input, sizes = defaultSizes }: Case): readonly number[] {
  return input === undefined ? [1] : sizes;
}

/** All cases run with one size before the next, because the state of the cluster is the input of those that list it. */
async function measureOn(
  start: () => Promise<Servers>,
  selected: readonly (readonly [string, Case])[],
  warmUpMs: number,
  { scale, random }: SurveyOptions,
): Promise<Results> {
  const results: Results = new Map();
  if (selected.length === 0) return results;
  await using servers = await start();
  await using site = new Site(servers, random);
  const measure = async (one: Case, size: number): Promise<Cost> => {
    const { execute, prepare, end, isSingle } = await one.setUp(site, size);
    const repetition = { pids: [...servers.pids, process.pid], prepare };
    try {
      const startMs = performance.now();
      const first = await repeated(execute, { ...repetition, durationMs: isSingle ? 0 : scale * warmUpMs });
      if (isSingle || performance.now() - startMs > scale * longMs) return first;
      return await repeated(execute, { ...repetition, durationMs: scale * measuredMs });
    } finally {
      await end?.();
      if (one.leavesWork) await site.untilQuiet();
    }
  };
  for (const isDegraded of [false, true]) {
    for (const stage of [0, 1, 2]) {
      for (const [method, one] of selected) {
        const costs = results.get(method) ?? [];
        const size = one.input === undefined ? (stage === 2 ? 1 : undefined) : sizesOf(one)[stage];
        if (size === undefined || costs instanceof Error || isDegraded !== (one.needs === 'stopped broker')) continue;
        const cost = await measure(one, size).catch((error: Error) => error);
        results.set(method, cost instanceof Error ? cost : [...costs, cost]);
      }
    }
  }
  return results;
}

/** A secured Naru whose brokers have two data directories. */
async function startEquipped(): Promise<Servers> {
  const cluster = await startLocalCluster({ isSecure: true, logDirs: 2 });
  const login = parseProperties(readFileSync(join(cluster.dataDirectory, 'client.properties'), 'utf8'));
  return {
    clientSettings: { ...login, 'bootstrap.servers': cluster.bootstrapServers },
    pids: cluster.supervisor.statuses.flatMap(({ pid }) => pid ?? []),
    brokerPids: [],
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
