/**
 * `npm run bench`: starts its own clusters, prints each figure beside its references, and ends with a summary of the
 * figures that have an aim. bench/README.md describes the benchmarks and the flags.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { type ParseArgsOptionsConfig, parseArgs } from 'node:util';
import { parseProperties } from '@naru/config';
import { guardRun } from '../tests/harness/guardian/run.ts';
import { release } from './kafka/apache-cluster.ts';
import { limitFigures, type MachineLimits, measureMachine } from './limits/machine.ts';
import { aimsOf, type Figure, formatTable, type Run } from './report.ts';
import { benchSurvey } from './survey/main.ts';
import { benchAged } from './workloads/aged.ts';
import { benchBadHost, benchFullLoad } from './workloads/bad-host.ts';
import { benchCapture } from './workloads/capture.ts';
import { benchConnect } from './workloads/connect.ts';
import { benchConnectFiles } from './workloads/connect-files.ts';
import { benchConnectPlugins } from './workloads/connect-plugins.ts';
import { benchConsole } from './workloads/console.ts';
import { benchCoordinator } from './workloads/coordinator.ts';
import { benchDeadJobs } from './workloads/dead-jobs.ts';
import { benchFailover } from './workloads/failover.ts';
import { benchGroups } from './workloads/groups.ts';
import { benchKafkaClients } from './workloads/kafka-clients.ts';
import { benchLoad, comparisons, type LoadOptions } from './workloads/load.ts';
import { benchNodeClients } from './workloads/node-clients.ts';
import { benchOrderedJobs } from './workloads/ordered-jobs.ts';
import { benchManyPartitions } from './workloads/partitions.ts';
import { benchQueueShapes } from './workloads/queue-shapes.ts';
import { benchReading } from './workloads/reading.ts';
import { benchRebalance } from './workloads/rebalance.ts';
import { benchRecovery } from './workloads/recovery.ts';
import { benchRequests } from './workloads/requests.ts';
import { benchScaling } from './workloads/scaling.ts';
import { benchSchedules } from './workloads/schedules.ts';
import { benchMemory, benchSdk } from './workloads/sdk.ts';
import { benchServer } from './workloads/server.ts';
import { benchShareConsumers } from './workloads/share-consumers.ts';
import { benchStart } from './workloads/start.ts';
import { benchStreams } from './workloads/streams.ts';
import { benchTransactions } from './workloads/transactions.ts';
import { benchBacklogMemory, benchBesideBullMq, benchWorkers } from './workloads/workers.ts';

guardRun();

const options = {
  help: { type: 'boolean' },
  json: { type: 'string' },
  only: { type: 'string' },
  all: { type: 'boolean' },
  systems: { type: 'string' },
  workloads: { type: 'string' },
  baseline: { type: 'string' },
  override: { type: 'string', multiple: true, default: [] },
  acks: { type: 'string' },
  runs: { type: 'string', default: '3' },
  'warm-up': { type: 'string' },
  'without-kafka': { type: 'boolean' },
  'without-consumers': { type: 'boolean' },
  scale: { type: 'string', default: '1' },
  cases: { type: 'string' },
  seed: { type: 'string' },
  keep: { type: 'string' },
  profiles: { type: 'string' },
  minutes: { type: 'string' },
  logs: { type: 'string' },
} satisfies ParseArgsOptionsConfig;

function readArguments(): ReturnType<typeof parseArgs<{ tokens: true; options: typeof options }>> {
  try {
    return parseArgs({ tokens: true, options });
  } catch (error) {
    console.error(`${(error as Error).message}\n--help lists the flags`);
    return process.exit(1);
  }
}

const { values, tokens } = readArguments();
if (values.logs !== undefined) process.env.NARU_TEST_LOGS = values.logs;
const scale = Number(values.scale);
const loadOptions: LoadOptions = {
  ...values,
  scale,
  runs: Number(values.runs),
  withKafka: !values['without-kafka'],
  withConsumers: !values['without-consumers'],
  overrides: parseProperties(values.override.join('\n')),
  warmUpSeconds: values['warm-up'] === undefined ? undefined : Number(values['warm-up']),
};
const figures: Figure[] = [];
let limits: MachineLimits | undefined;
/** Measures the machine's limits before the first benchmark that needs them. */
const withLimits = (bench: (limits: MachineLimits) => Promise<Figure[]>) => async (): Promise<Figure[]> => {
  if (limits !== undefined) return bench(limits);
  limits = await measureMachine();
  return [...limitFigures(limits), ...(await bench(limits))];
};

const benches: Readonly<Record<string, () => Promise<Figure[]>>> = {
  ...Object.fromEntries(
    Object.entries(comparisons).map(([name, table]) => [name, () => benchLoad(table, loadOptions)]),
  ),
  start: benchStart,
  survey: () => benchSurvey({ ...values, ...loadOptions }),
  recovery: () => benchRecovery(loadOptions),
  coordinator: withLimits(benchCoordinator),
  console: () => benchConsole(scale),
  rebalance: () => benchRebalance(scale),
  server: () => benchServer(),
  failover: benchFailover,
  'bad-host': () => benchBadHost(loadOptions),
  'full-load': () => benchFullLoad(loadOptions, Number(values.minutes ?? 10)),
  'kafka-clients': () => benchKafkaClients(values.cases),
  groups: benchGroups,
  partitions: () => benchManyPartitions(scale, !values['without-kafka']),
  aged: () => benchAged(scale, values),
  requests: () => benchRequests(values),
  transactions: benchTransactions,
  'share-consumers': () => benchShareConsumers(loadOptions),
  bullmq: () => benchBesideBullMq(loadOptions),
  schedules: () => benchSchedules(loadOptions),
  'ordered-jobs': () => benchOrderedJobs(loadOptions),
  'queue-shapes': () => benchQueueShapes(loadOptions),
  workers: () => benchWorkers(loadOptions),
  'dead-jobs': () => benchDeadJobs(loadOptions),
  'backlog-memory': () => benchBacklogMemory(loadOptions),
  streams: () => benchStreams({ baseline: values.baseline }),
  connect: () => benchConnect(scale),
  capture: () => benchCapture(scale),
  'connect-files': () => benchConnectFiles(loadOptions),
  'connect-plugins': () => benchConnectPlugins(loadOptions),
  scaling: benchScaling,
  sdk: withLimits(benchSdk),
  reading: () => benchReading(loadOptions),
  'node-clients': () => benchNodeClients(loadOptions),
  memory: () => benchMemory(Number(values.minutes ?? 1)),
};

const standard = values.systems || values.workloads ? ['load'] : ['load', 'start'];
const all = Object.keys(benches);
const selected = values.only?.split(',') ?? (values.all ? all : standard);

if (values.help) {
  console.log(`Flags: --${Object.keys(options).join(', --')}\nBenchmarks for --only: ${all.join(', ')}`);
  console.log('bench/README.md describes both.');
  process.exit(0);
}
const unknown = selected.find((name) => !Object.hasOwn(benches, name));
if (unknown !== undefined) {
  console.error(`unknown benchmark '${unknown}'; available: ${Object.keys(benches).join(', ')}`);
  process.exit(1);
}
for (const flag of ['scale', 'runs', 'warm-up', 'minutes'] as const) {
  const value = Number(values[flag] ?? 1);
  if (value > 0 && Number.isFinite(value)) continue;
  console.error(`--${flag} must be a positive number, not '${values[flag]}'`);
  process.exit(1);
}
if (!['1', 'all', undefined].includes(values.acks)) {
  console.error(`--acks must be 1 or all, not '${values.acks}'`);
  process.exit(1);
}

const flags = tokens.flatMap((token) =>
  token.kind === 'option' && !['json', 'only', 'all', 'logs'].includes(token.name)
    ? [token.rawName, token.value ?? []].flat()
    : [],
);
const machine = { cpu: cpus()[0]?.model, cores: cpus().length, memoryBytes: totalmem(), node: process.version };
const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
const run: Run = { machine, version, kafka: `Kafka ${release.version}`, scale, flags, figures };
for (const name of selected) {
  const startedAtMs = performance.now();
  // A benchmark that fails must not discard the figures of the others.
  try {
    const measured = (await benches[name]?.()) ?? [];
    figures.push(...measured.map((figure) => ({ ...figure, benchmark: name })));
    const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
    console.log(`${name} (${seconds} s)\n\n${formatTable(measured, run.kafka)}\n`);
  } catch (error) {
    console.error(`${name} failed:`, error);
    process.exitCode = 1;
  }
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(run, null, 2)}\n`);
}
const summary = figures.filter((figure) => aimsOf(figure).length > 0);
if (selected.length > 1 && summary.length > 0) console.log(`Summary\n\n${formatTable(summary, run.kafka)}`);
