/** Kafka's clients, with their defaults and with the manual's recipe, while each of three hosts is silent in turn. */

import { join } from 'node:path';
import { client } from '../../tests/harness/faults/network.ts';
import { badHostCases } from '../bad-host/cases.ts';
import { startHostedNaru } from '../bad-host/clusters.ts';
import { hostIds, Site } from '../bad-host/site.ts';
import type { Outcome } from '../kafka-clients/clients.ts';
import { installDrivers } from '../kafka-clients/driver.ts';
import { faultSeconds } from '../kafka-clients/recipe.ts';
import { atMost, type Figure, verdictOf } from '../report.ts';

const checkout = join(import.meta.dirname, '../..');
/** With the default interval, the load would fill the disk. */
const brokerSettings = { 'log.retention.check.interval.ms': '5000' };

export async function benchKafkaClients(name = 'frozen'): Promise<Figure[]> {
  const chosen = ['frozen', 'cut-off'].includes(name) && badHostCases[name];
  if (!chosen) throw new Error(`--cases must be frozen or cut-off, not '${name}'`);
  const commands = await installDrivers();
  await using site = new Site();
  await site.serveNames();
  await using cluster = await startHostedNaru(site, { checkout, name: 'kafka-clients', brokerSettings });
  const { bootstrapServers, directory } = cluster;
  await using stack = new AsyncDisposableStack();
  const clients = site.startAgent(new URL('../kafka-clients/clients.ts', import.meta.url), client, directory);
  stack.defer(() => clients.close());
  const worst = await clients.request({ command: 'start', commands, bootstrapServers, directory });
  await clients.request({ command: 'recover' });
  for (const host of new Set([worst, ...hostIds])) {
    console.log(`${chosen.title}: host ${host} at ${new Date().toISOString()}`);
    await using fault = new AsyncDisposableStack();
    await chosen.inject({ site, cluster, host, fault, notes: [] });
    await clients.request({ command: 'observe', host });
    await fault.disposeAsync();
    await clients.request({ command: 'recover' });
  }
  const outcome = await clients.request<Outcome>({ command: 'finish' });
  if (outcome.faults.length > 0) process.exitCode = 1;
  const figures = figuresOf(outcome);
  for (const figure of figures) if (figure.aim) console.log(`${figure.name}: aim ${verdictOf(figure)}`);
  return figures;
}

function figuresOf({ readings, faults, versions }: Outcome): Figure[] {
  const note = [
    `The clients are ${versions.join(', ')}. Each fault, and so each pause, ends after ${faultSeconds} s.`,
    ...faults.map((fault) => `Failed: ${fault}.`),
  ].join('\n');
  const sorted = readings.toSorted((a, b) => a.name.localeCompare(b.name));
  return [...Map.groupBy(sorted, ({ name }) => name)].map(([name, some], i) => {
    const valuesOf = (variant: string): number[] => some.flatMap((one) => (one.variant === variant ? one.value : []));
    return {
      name,
      value: Math.max(...valuesOf('Recipe')),
      unit: some[0]?.unit ?? '',
      runs: { Recipe: valuesOf('Recipe'), Defaults: valuesOf('Defaults') },
      ...(name.startsWith('Java producer: longest') && { aim: atMost(6) }),
      ...(i === 0 && { note }),
    };
  });
}
