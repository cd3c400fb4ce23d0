/** The service of three hosts while the one with all roles is slow or silent, and controls that must move no role. */

import { globSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { delay, monotonicMs } from '../../tests/harness/faults/monotonic.ts';
import { client } from '../../tests/harness/faults/network.ts';
import type { Operation, Setup } from '../bad-host/application.ts';
import { badHostCases, type Case, fullLoadCases } from '../bad-host/cases.ts';
import { type HostedCluster, startHostedKafka, startHostedNaru } from '../bad-host/clusters.ts';
import { detailsOf, failuresOf, figuresOf, type Measurement, settleMs } from '../bad-host/figures.ts';
import { Site } from '../bad-host/site.ts';
import { modelGp3, variantOf } from '../load/variants.ts';
import { type Figure, verdictOf } from '../report.ts';
import { select } from '../select.ts';
import { ifKafkaIsAvailable } from '../systems.ts';
import { mainThreadSecondsOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

type Options = LoadOptions & { readonly cases?: string | undefined };
type Plan = Omit<Setup, 'bootstrapServers'> & { readonly beforeMs: number; readonly duringMs: number };

const root = join(import.meta.dirname, '../..');
const kafkaCases = ['sync-300', 'starved', 'frozen', 'killed'];
/** A fault lasts up to this much longer while operations are still running. */
const overtimeMs = 20_000;
const warmUpMs = 3_000;

export function benchBadHost(options: Options): Promise<Figure[]> {
  return compare(badHostCases, settleMs + 7_000 * options.scale, options);
}

export function benchFullLoad(options: Options, minutes: number): Promise<Figure[]> {
  // With the default interval, the load would fill the disk.
  const overrides = { 'log.retention.check.interval.ms': '5000', ...options.overrides };
  return compare(fullLoadCases, 60_000 * minutes, { ...options, overrides });
}

async function compare(cases: Readonly<Record<string, Case>>, duringMs: number, options: Options): Promise<Figure[]> {
  const { baseline, withKafka, scale, overrides: brokerSettings, warmUpSeconds = 180 } = options;
  const names = select('case', options.cases, Object.keys(cases));
  const chosen = select('system', options.systems, ['naru', 'kafka', ...(baseline ? ['baseline'] : [])]);
  const systems = new Set([...chosen, ...(baseline ? ['baseline'] : [])]);
  const plan: Plan = { checkout: root, isNaru: true, warmUpMs, beforeMs: 5_000 * scale, duringMs };
  const results: Result[] = [];
  await using site = new Site();
  await site.serveNames();
  const run = async (system: string, name: string, cluster: HostedCluster, own: Partial<Plan>): Promise<void> => {
    const [each, { title }] = [cases[name] as Case, variantOf(system)];
    console.log(`${title}, ${name}: ${each.title}`);
    try {
      const measurement = await measure(site, cluster, each, { ...plan, ...own });
      const [figures, failures] = [figuresOf(each, measurement), failuresOf(measurement)];
      const missed = figures.filter((figure) => verdictOf(figure) !== 'met').map(({ name }) => name.split(': ')[1]);
      const verdict = missed.length === 0 ? 'no aim missed' : `missed: ${missed.join('; ')}`;
      console.log(`  ${[...failures, `nothing acknowledged is lost; ${verdict}`].join('\n  ')}\n`);
      results.push({ title, figures, notes: failures.map((text) => `${each.title}, on ${title}: ${text}.`) });
    } catch (error) {
      console.error('  failed:', error);
      process.exitCode = 1;
    }
  };
  for (const system of systems.difference(new Set(['kafka']))) {
    const checkout = (system === 'baseline' && baseline) || root;
    // Each case has a new cluster, because Naru remembers which hosts were slow.
    for (const name of names) {
      using _ = cases[name]?.disk && modelGp3(cases[name].disk);
      await using cluster = await startHostedNaru(site, { checkout, name: `${system}-${name}`, brokerSettings });
      await run(system, name, cluster, { checkout, state: cases[name]?.state });
    }
  }
  const isComparable = (name: string): boolean => !cases[name]?.isControl && cases[name]?.state === undefined;
  const compared = names.filter((name) => (options.cases ? isComparable(name) : kafkaCases.includes(name)));
  if (withKafka && systems.has('kafka') && compared.length > 0) {
    await ifKafkaIsAvailable('Kafka', async () => {
      await using cluster = await startHostedKafka(site);
      for (const [i, name] of compared.entries()) {
        const isCold = compared[i - 1]?.startsWith('killed') ?? true;
        await run('kafka', name, cluster, { isNaru: false, ...(isCold && { warmUpMs: 1_000 * warmUpSeconds }) });
      }
    });
  }
  return sideBySide(results);
}

/** Prints the latencies of each kind of operation. Throws if anything that was acknowledged is lost. */
async function measure(
  site: Site,
  cluster: HostedCluster,
  { inject, background, prelude }: Case,
  plan: Plan,
): Promise<Measurement> {
  const { bootstrapServers, directory } = cluster;
  await using stack = new AsyncDisposableStack();
  const application = site.startAgent(new URL('../bad-host/application.ts', import.meta.url), client, directory);
  stack.defer(() => application.close());
  const host = await application.request({ command: 'start', bootstrapServers, ...plan });
  await using fault = new AsyncDisposableStack();
  const notes: string[] = [];
  const scene = { site, cluster, host, fault, notes };
  if (background !== undefined) await Promise.all([background(scene), delay(2 * warmUpMs)]);
  const busySeconds = (): number => mainThreadSecondsOf([cluster.brokerPids.get(host) ?? Number.NaN]);
  const others = [...cluster.brokerPids].flatMap(([id, pid]) => (id === host ? [] : pid));
  const [before, healthyMs, earlierSeconds] = [await cluster.changes(), monotonicMs(), busySeconds()];
  await delay(plan.beforeMs);
  const healthyEndMs = monotonicMs();
  const busyShare = (1_000 * (busySeconds() - earlierSeconds)) / (healthyEndMs - healthyMs);
  await prelude?.(scene);
  const faultMs = monotonicMs();
  notes.push(`host ${host} at ${new Date().toISOString()}`);
  if (plan.state !== undefined)
    notes.push(`${stateMebibytesOf(directory, host).toFixed(1)} MiB in its internal topics`);
  const othersSeconds = mainThreadSecondsOf(others);
  await Promise.all([inject(scene), delay(plan.duringMs)]);
  if (plan.isNaru)
    notes.push(`${(mainThreadSecondsOf(others) - othersSeconds).toFixed(2)} s on the other brokers' main threads`);
  const operations = await application.request<Operation[]>({ command: 'stop', timeoutMs: overtimeMs });
  const healedMs = monotonicMs();
  await fault.disposeAsync();
  const counts = Object.entries(await cluster.changes()).map(([name, count]) => [name, count - (before[name] ?? 0)]);
  const measurement = {
    healthyMs,
    healthyEndMs,
    faultMs,
    healedMs,
    busyShare,
    changes: Object.fromEntries(counts),
    notes,
    operations,
  };
  writeFileSync(join(directory, 'measurement.txt'), JSON.stringify(measurement));
  const summary = [...notes, ...counts.map((pair) => pair.join(' +'))].join(', ');
  console.log(`  ${[...detailsOf(measurement), summary].join('\n  ')}`);
  await application.request({ command: 'verify' });
  return measurement;
}

function stateMebibytesOf(directory: string, host: number): number {
  const files = globSync(join(directory, `broker-${host}/data/__*/*.log`));
  return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0) / 2 ** 20;
}

/** One case on the system with this title. */
interface Result {
  readonly title: string;
  readonly figures: readonly Figure[];
  readonly notes: readonly string[];
}

function sideBySide(results: readonly Result[]): Figure[] {
  const bySystem = [...Map.groupBy(results, ({ title }) => title)];
  const valuesOf = (some: readonly Result[], name: string): number[] =>
    some.flatMap(({ figures }) => figures.find((figure) => figure.name === name)?.value ?? []);
  const note = results.flatMap(({ notes }) => notes).join('\n');
  return (bySystem[0]?.[1] ?? [])
    .flatMap(({ figures }) => figures)
    .map((figure, i) => ({
      ...figure,
      runs: Object.fromEntries(bySystem.map(([title, some]) => [title, valuesOf(some, figure.name)])),
      ...(i === 0 && note !== '' && { note }),
    }));
}
