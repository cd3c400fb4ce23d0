import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { DeployedCluster, type Node, patiently } from '../../tests/harness/aged/cluster.ts';
import { fetchOffsets } from '../../tests/harness/aged/requests.ts';
import { age, namesOf } from '../../tests/harness/aged/state.ts';
import { mebibyte } from '../../tests/harness/expensive-requests.ts';
import { askProbe, probeOptions } from '../aged/ask-probe.ts';
import { disturbances, listTransactions } from '../aged/disturbances.ts';
import type { Command, Reading } from '../aged/probe.ts';
import { atMost, type Figure, quantile } from '../report.ts';

/** bench/README.md describes these flags. */
interface AgedOptions {
  readonly cases?: string | undefined;
  readonly keep?: string | undefined;
  readonly profiles?: string | undefined;
}

/** The shortest measurement, which has 600 records. */
const windowMs = 3_000;
const heapsFile = 'heaps.json';

export async function benchAged(size: number, { cases, keep, profiles }: AgedOptions): Promise<Figure[]> {
  const known = ['recovery', ...Object.keys(disturbances)];
  const selected = cases?.split(',') ?? known;
  const unknown = selected.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown case '${unknown}'; available: ${known.join(', ')}`);
  // The cases change the data, so they run on a copy.
  const kept = keep && { original: resolve(keep, `aged-${size}`), directory: resolve(keep, `aged-${size}-run`) };
  if (kept) replace(kept.directory, kept.original);
  if (profiles) mkdirSync(profiles, { recursive: true });
  await using cluster = await DeployedCluster.prepare({
    heapMiB: Number(process.env.NARU_AGED_HEAP_MIB ?? 400),
    nodeOptions: probeOptions,
    ...(kept && { directory: kept.directory }),
  });
  return await cluster.survive(async () => {
    if (!existsSync(join(cluster.directory, heapsFile))) {
      await ageAndCrash(cluster, size);
      if (kept) replace(kept.original, kept.directory);
    }
    const startMs = performance.now();
    const figures = selected.includes('recovery')
      ? await measureRecovery(cluster)
      : await recover(cluster).then((): Figure[] => []);
    const recoveryMs = performance.now() - startMs;
    console.error(`recovered in ${Math.round(recoveryMs / 1_000)} s`);
    await cluster.client.admin().electLeaders('preferred', undefined, patiently).orThrow();
    await waitUntilLoaded(cluster);
    cluster.isScraped = false;
    await using quiet = new Worker(new URL('../aged/quiet-client.ts', import.meta.url), {
      workerData: cluster.bootstrapServers,
    });
    const undisturbedMs = await undisturbedP99(quiet);
    for (const [name, disturb] of Object.entries(disturbances).filter(([name]) => selected.includes(name))) {
      const measure = async (work: () => Promise<unknown>): Promise<void> => {
        figures.push(...(await measureCase({ cluster, quiet, profiles, undisturbedMs }, name, work)));
      };
      await disturb({ cluster, size, recoveryMs, measure });
      cluster.wire.disconnect();
    }
    return figures;
  });
}

function replace(target: string, source: string): void {
  rmSync(target, { recursive: true, force: true });
  if (existsSync(source)) execFileSync('cp', ['-a', source, target]);
}

/** Sends a command to the probes of all nodes. */
function ask(
  { nodes }: DeployedCluster,
  command: Command,
  argumentOf = (_: Node): string => '',
): Promise<(Reading & Node)[]> {
  return Promise.all(
    nodes.map(async (node) => ({ ...node, ...(await askProbe(node.directory, command, argumentOf(node))) })),
  );
}

async function ageAndCrash(cluster: DeployedCluster, size: number): Promise<void> {
  await cluster.start();
  await cluster.createTopics(['quiet'], 3);
  await age(cluster, size);
  const heaps = await ask(cluster, 'heap');
  await cluster.stop('SIGKILL');
  writeFileSync(join(cluster.directory, heapsFile), JSON.stringify(heaps.map(({ value }) => value)));
}

async function waitUntilLoaded(cluster: DeployedCluster): Promise<void> {
  await fetchOffsets(cluster.wire, namesOf('group', 500));
  await listTransactions(cluster, ['Ongoing']);
}

async function recover(cluster: DeployedCluster): Promise<void> {
  await cluster.start();
  await waitUntilLoaded(cluster);
}

async function measureRecovery(cluster: DeployedCluster): Promise<Figure[]> {
  const before: number[] = JSON.parse(readFileSync(join(cluster.directory, heapsFile), 'utf8'));
  process.env.NARU_PROBE_RECOVERY = '1';
  await recover(cluster).finally(() => delete process.env.NARU_PROBE_RECOVERY);
  return (await ask(cluster, 'peak')).map(({ name, value }, i) => ({
    name: `recovery: peak heap of ${name}`,
    value: value / mebibyte,
    unit: 'MiB',
    limit: { name: 'before the crash', value: (before[i] as number) / mebibyte },
    aim: atMost(1.25, 'limit'),
  }));
}

async function p99During(quiet: Worker, work?: () => Promise<unknown>): Promise<number> {
  quiet.postMessage('start');
  await once(quiet, 'message');
  await Promise.all([work?.(), sleep(windowMs)]);
  quiet.postMessage('stop');
  return quantile((await once(quiet, 'message'))[0], 0.99);
}

/** The median of several windows leaves out the warm-up, and the periodic work that `idle` measures. */
async function undisturbedP99(quiet: Worker): Promise<number> {
  const windows = new Float64Array(7);
  for (const i of windows.keys()) windows[i] = await p99During(quiet);
  return quantile(windows.sort(), 0.5);
}

interface Instruments {
  readonly cluster: DeployedCluster;
  readonly quiet: Worker;
  readonly profiles: string | undefined;
  readonly undisturbedMs: number;
}

async function measureCase(
  { cluster, quiet, profiles, undisturbedMs }: Instruments,
  name: string,
  work: () => Promise<unknown>,
): Promise<Figure[]> {
  const profileOf = (node: Node): string => (profiles ? resolve(profiles, `${name}-${node.name}.cpuprofile`) : '');
  await ask(cluster, 'begin', profileOf);
  let note: string | undefined;
  const p99 = await p99During(quiet, async () => {
    const startMs = performance.now();
    const result = await work();
    note = `${((performance.now() - startMs) / 1_000).toFixed(1)} s${typeof result === 'string' ? `; ${result}` : ''}`;
  });
  const blocks = await ask(cluster, 'end', profileOf);
  const byKind = [...Map.groupBy(blocks, ({ kind }) => kind)]
    .map(([kind, own]) => `${kind}s ${own.map(({ value }) => Math.round(value)).join(', ')}`)
    .join('; ');
  console.error(`${name}: p99 ${Math.round(p99)} ms; blocks of ${byKind}`);
  for (const block of blocks) if (block.stack && block.value > 25) console.error(`  ${block.name}: ${block.stack}`);
  const limit = { name: 'undisturbed', value: undisturbedMs };
  return [
    {
      name: `${name}: longest block`,
      value: Math.max(...blocks.map(({ value }) => value)),
      unit: 'ms',
      aim: atMost(50),
      note: byKind,
    },
    { name: `${name}: produce p99`, value: p99, unit: 'ms', limit, aim: atMost(3, 'limit'), note },
  ];
}
