// The delay of a final result. The survey times the throughput of Streams.
import { join, resolve } from 'node:path';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { run } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Figure, median } from '../report.ts';
import { brokerSettings } from '../streams/broker-settings.ts';

const program = join(import.meta.dirname, '..', 'streams', 'result-delay.ts');

/** `baseline` is another checkout, whose Streams runs the same application. */
export async function benchStreams({ baseline }: { readonly baseline?: string | undefined } = {}): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const guarantee of ['exactly_once_v2', 'at_least_once']) {
    const delays = await delaysOf(guarantee, []);
    const note = `median; at most ${Math.round(Math.max(...delays))} ms`;
    figures.push({ name: `delay of a final result, ${guarantee}`, value: median(delays), unit: 'ms', note });
    if (baseline === undefined) continue;
    const hook = new URL('../streams/use-baseline.ts', import.meta.url);
    hook.searchParams.set('checkout', resolve(baseline));
    const value = median(delays) - median(await delaysOf(guarantee, ['--import', hook.href]));
    figures.push({ name: '  added to the baseline', value, unit: 'ms', aim: { value: 1_000, bound: 'at most' } });
  }
  return figures;
}

async function delaysOf(guarantee: string, nodeOptions: readonly string[]): Promise<number[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  await createTopic(client, { name: 'input', partitions: 4 });
  await createTopic(client, { name: 'counts', partitions: 1 });
  const argv = [...nodeOptions, program, cluster.bootstrapServers, join(cluster.dataDirectory, 'state'), guarantee];
  const { status, stdout, stderr } = await run(process.execPath, argv, { timeoutMs: 300_000 });
  if (status !== 0) throw new Error(`the delay of a final result, ${guarantee}: ${stderr}`);
  return JSON.parse(stdout);
}
