/**
 * `npm run bench [-- --json FILE] [--only NAME]`: starts its own clusters and prints measured figures next to the
 * limits of the machine.
 */
import { writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { limitFigures, type MachineLimits, measureMachine } from './limits/machine.ts';
import { type Figure, formatTable } from './report.ts';
import { benchAccess } from './workloads/access.ts';
import { benchAuthentication } from './workloads/authentication.ts';
import { benchBesideKafka } from './workloads/beside-kafka.ts';
import { benchConsole } from './workloads/console.ts';
import { benchCoordinator } from './workloads/coordinator.ts';
import { benchFailover } from './workloads/failover.ts';
import { benchGroups } from './workloads/groups.ts';
import { benchKafka } from './workloads/kafka.ts';
import { benchLatency } from './workloads/latency.ts';
import { benchFloor } from './workloads/load.ts';
import { benchMetrics } from './workloads/metrics.ts';
import { benchPartitions } from './workloads/partitions.ts';
import { benchQuotas } from './workloads/quotas.ts';
import { benchRequests } from './workloads/requests.ts';
import { benchRestart } from './workloads/restart.ts';
import { benchScaling } from './workloads/scaling.ts';
import { benchScrub } from './workloads/scrub.ts';
import { benchMemory, benchSdk } from './workloads/sdk.ts';
import { benchStart } from './workloads/start.ts';
import { benchStreams } from './workloads/streams.ts';
import { benchThroughput } from './workloads/throughput.ts';
import { benchTls } from './workloads/tls.ts';
import { benchTransactions } from './workloads/transactions.ts';
import { benchTransactionsBesideKafka } from './workloads/transactions-beside-kafka.ts';

const { values } = parseArgs({
  options: {
    json: { type: 'string' },
    only: { type: 'string' },
    /** Multiplies the sizes of the comparisons with the floor and with Kafka. Published figures use 1. */
    scale: { type: 'string', default: '1' },
    /** The duration of the `memory` benchmark. Published figures use 10. */
    minutes: { type: 'string', default: '1' },
  },
});
const figures: Figure[] = [];
let limits: MachineLimits | undefined;
/** Measures the machine's limits before the first benchmark that needs them. */
const withLimits = (bench: (limits: MachineLimits) => Promise<Figure[]>) => async (): Promise<Figure[]> => {
  if (limits !== undefined) return bench(limits);
  limits = await measureMachine();
  return [...limitFigures(limits), ...(await bench(limits))];
};

const benches: Readonly<Record<string, () => Promise<Figure[]>>> = {
  floor: () => benchFloor(Number(values.scale)),
  start: benchStart,
  restart: benchRestart,
  throughput: withLimits(benchThroughput),
  latency: withLimits(benchLatency),
  coordinator: withLimits(benchCoordinator),
  console: benchConsole,
  failover: benchFailover,
  groups: benchGroups,
  kafka: withLimits(benchKafka),
  'beside-kafka': benchBesideKafka,
  partitions: benchPartitions,
  metrics: benchMetrics,
  scrub: benchScrub,
  access: benchAccess,
  logins: benchAuthentication,
  tls: benchTls,
  quotas: benchQuotas,
  requests: benchRequests,
  transactions: async () => [...(await benchTransactions()), ...(await benchTransactionsBesideKafka())],
  streams: () => benchStreams(),
  scaling: benchScaling,
  sdk: withLimits(benchSdk),
  memory: () => benchMemory(Number(values.minutes)),
};

if (values.only !== undefined && benches[values.only] === undefined) {
  console.error(`unknown benchmark '${values.only}'; available: ${Object.keys(benches).join(', ')}`);
  process.exit(1);
}

const progress = (text: string): void => {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
};

for (const [name, bench] of Object.entries(benches)) {
  if (values.only !== undefined && values.only !== name) continue;
  progress(`${name} …`);
  figures.push(...(await bench()));
}
progress('');
console.log(formatTable(figures));
if (values.json !== undefined) {
  const machine = { cpu: cpus()[0]?.model, cores: cpus().length, memoryBytes: totalmem(), node: process.version };
  writeFileSync(values.json, `${JSON.stringify({ machine, figures }, null, 2)}\n`);
}
