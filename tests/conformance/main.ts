/**
 * Runs third-party clients against a cluster of real processes: `npm run test:conformance`. Clients are installed
 * outside the project on first use. A client that is not available is reported as skipped, never as passed.
 */
import { inShard, parseOptions, positiveNumber, runCommand, UsageError } from '../harness/command-line.ts';
import { Unavailable } from '../harness/installed.ts';
import { KafkaRelease } from '../harness/kafka-release.ts';
import { listingOf } from '../harness/listing.ts';
import { type TestResult, writeReport } from '../harness/report.ts';
import { administration } from './administration/suite.ts';
import { goProducers } from './batches/go-producers.ts';
import { generatedBatches } from './batches/suite.ts';
import { type Check, CheckList } from './check-list.ts';
import { runChecks } from './checks.ts';
import { connectSuites } from './connect-suites.ts';
import { descriptions } from './descriptions.ts';
import { failovers } from './failovers/suites.ts';
import { franzGoRelease } from './franz-go.ts';
import { javaClient } from './java-client.ts';
import { suitesOf } from './java-suites.ts';
import { javaTools } from './java-tools.ts';
import { kcat } from './kcat.ts';
import { nearestReplica } from './nearest-replica.ts';
import { sdkOnKafka } from './on-kafka/suite.ts';
import { ProcessWarnings } from './process-warnings.ts';
import { kafkaJs, scriptClients } from './script-clients.ts';
import { securityMatrix } from './security/matrix.ts';
import { sdkClient } from './security/sdk-client.ts';
import { securityTools } from './security/tools.ts';
import { SharedWorld } from './shared-world.ts';
import { orderedShares } from './shares/order-suite.ts';
import { shareGroups } from './shares/suite.ts';
import type { OwnSuite, Suite } from './suite.ts';
import type { ThirdPartyClient } from './third-party-client.ts';
import {
  transactionalConfluent,
  transactionalFranzGo,
  transactionalJava,
  transactionalKafkaJs,
  transactionalKafkaStreams,
} from './transactions/suites.ts';

const newest = new KafkaRelease('4.3.0');
const older = new KafkaRelease('3.9.2');
const java = javaClient(newest);
const [security, restOfSecurity] = securityMatrix(
  [sdkClient, kcat, ...scriptClients, java, javaTools(newest)],
  [kcat, java],
);
/** Three independent implementations of the protocol that install within seconds: Java, librdkafka and KafkaJS. */
const shortClients = [java, kcat, kafkaJs];
/** The suites of `--short`: all checks of those clients, and every listener type and SASL mechanism once. */
const short: readonly (Suite | OwnSuite)[] = [
  ...shortClients.map(asSuite),
  securityMatrix([sdkClient, ...shortClients], [kcat, java])[0],
];
/** All suites, in order of execution. The broadest come first, because `--minutes` skips the last ones. */
const all: readonly (Suite | OwnSuite)[] = [
  security,
  transactionalJava(newest),
  ...[kcat, ...scriptClients, java].map(asSuite),
  sdkOnKafka('4.4.0'),
  shareGroups(new KafkaRelease('4.4.0')),
  ...administration,
  generatedBatches,
  goProducers,
  ...failovers,
  orderedShares(new KafkaRelease('4.4.0')),
  ...suitesOf(newest),
  ...connectSuites(newest.version, '3.7.1.Final'),
  nearestReplica(newest),
  restOfSecurity,
  securityTools(newest),
  asSuite(javaClient(older)),
  ...suitesOf(older),
  ...[javaTools(newest), javaTools(older)].map(asSuite),
  transactionalKafkaStreams(newest),
  transactionalJava(older),
  sdkOnKafka(older.version),
  transactionalKafkaJs,
  transactionalConfluent,
  franzGoRelease,
  transactionalFranzGo,
];

type Report =
  | { readonly name: string; readonly version: string; readonly checks: readonly Check[]; readonly seconds: number }
  | { readonly name: string; readonly skipped: string };

const usage = `npm run test:conformance -- [--short] [--only kcat,java] [--shard 2/4] [--minutes 7] [--list]
   --short            run a fixed selection: kcat, KafkaJS and the Java client, also with TLS and SASL
   --only kcat,java   run only the suites whose names start with one of these prefixes
   --shard 2/4        run only every fourth of the selected suites, starting with the second
   --minutes 7        skip the suites that have not started after this time
   --list             describe the suites instead of running them
Exit status 1: a check failed. 2: invalid arguments.`;

interface Options {
  readonly suites: readonly (Suite | OwnSuite)[];
  readonly minutes: number;
  readonly concurrency: number;
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    short: { type: 'boolean' },
    only: { type: 'string' },
    shard: { type: 'string' },
    minutes: { type: 'string' },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  const suites = inShard(chosen(values.short ? short : all, values.only), values.shard);
  if (values.help) console.log(usage);
  else if (values.list) console.log(listingOf(suites, descriptions));
  if (values.help || values.list) return 0;
  const minutes = values.minutes === undefined ? Number.POSITIVE_INFINITY : positiveNumber('minutes', values.minutes);
  // The short suites inject no faults, so they can share the machine.
  const concurrency = values.short ? 3 : 1;
  return summarize(await examineAll({ suites, minutes, concurrency })) ? 0 : 1;
});

function chosen(suites: Options['suites'], only: string | undefined): Options['suites'] {
  const prefixes = only?.split(',') ?? [''];
  const unknown = prefixes.filter((prefix) => !suites.some(({ name }) => name.startsWith(prefix)));
  if (unknown.length > 0)
    throw new UsageError(`no suite name starts with '${unknown.join(`', '`)}'; --list prints them`);
  return suites.filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)));
}

async function examineAll({ suites, minutes, concurrency }: Options): Promise<readonly Report[]> {
  const endMs = performance.now() + minutes * 60_000;
  const reports: Report[] = [];
  using warnings = new ProcessWarnings();
  await using world = new SharedWorld();
  const waiting = suites.values();
  const work = async (): Promise<void> => {
    for (const suite of waiting) {
      const isInTime = performance.now() <= endMs;
      const report = isInTime
        ? await examine(suite, world, warnings)
        : { name: suite.name, skipped: `the limit of ${minutes} minutes was reached` };
      print(report);
      reports.push(report);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return reports;
}

function asSuite(client: ThirdPartyClient): Suite {
  return {
    name: client.name,
    run: async ({ sdk, servers }, list) => {
      const prepared = await client.prepare();
      const [version] = await prepared.run(servers, [{ do: 'version' }]);
      await runChecks(client.name, prepared, { sdk, servers }, list);
      return version !== undefined && 'value' in version ? String(version.value) : '?';
    },
  };
}

async function examine(suite: Suite | OwnSuite, world: SharedWorld, warnings: ProcessWarnings): Promise<Report> {
  const { name } = suite;
  const began = performance.now();
  const list = new CheckList();
  let version = '';
  try {
    version = 'runAlone' in suite ? await suite.runAlone(list) : await suite.run(await world.get(), list);
  } catch (error) {
    if (error instanceof Unavailable && list.checks.length === 0) return { name, skipped: error.message };
    list.verdict('completes without an error', false, error instanceof Error ? error.message : String(error));
  }
  for (const text of warnings.takeUnexpectedErrors()) list.verdict("receives only Kafka's error codes", false, text);
  return { name, version, checks: list.checks, seconds: Math.round((performance.now() - began) / 1000) };
}

function print(report: Report): void {
  if ('skipped' in report) {
    console.log(`\n${report.name}: SKIPPED - ${report.skipped}`);
    return;
  }
  console.log(`\n${report.name} ${report.version} (${report.seconds} s)`);
  for (const { name, outcome } of report.checks) {
    const detail = outcome.detail === undefined ? '' : ` - ${outcome.detail}`;
    console.log(`  ${outcome.kind.padEnd(11)} ${name}${detail}`);
  }
}

/** Prints the summary. Returns whether no check failed. */
function summarize(reports: readonly Report[]): boolean {
  console.log('\nclient                                        passed  failed  unsupported');
  const total = { passed: 0, failed: 0, unsupported: 0 };
  for (const report of reports) {
    if ('skipped' in report) {
      console.log(`${report.name.padEnd(45)} skipped`);
      continue;
    }
    const count = { passed: 0, failed: 0, unsupported: 0 };
    for (const { outcome } of report.checks) count[outcome.kind]++;
    for (const kind of ['passed', 'failed', 'unsupported'] as const) total[kind] += count[kind];
    const row = [count.passed, count.failed, count.unsupported].map((n) => String(n).padStart(6));
    console.log(`${`${report.name} ${report.version}`.padEnd(45)} ${row.join('  ')}`);
  }
  const skipped = reports.filter((report) => 'skipped' in report).length;
  console.log(`${total.passed} passed, ${total.failed} failed, ${skipped} of ${reports.length} skipped`);
  writeReport('conformance', reports.flatMap(resultsOf));
  return total.failed === 0;
}

/** A feature that a client does not support is not a test result. */
function resultsOf(report: Report): TestResult[] {
  if ('skipped' in report) return [{ name: report.name, outcome: 'skipped', detail: report.skipped }];
  return report.checks.flatMap(({ name, outcome: { kind, detail } }) =>
    kind === 'unsupported' ? [] : [{ suite: report.name, name, outcome: kind, detail }],
  );
}
