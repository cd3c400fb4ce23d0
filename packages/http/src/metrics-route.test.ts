import { Metrics } from '@naru/observability';
import { longWorkOf } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { metricsRoute } from './metrics-route.ts';

test('a scrape yields, prints each series once, and serves all requests that arrived before its start', async () => {
  const sim = createSimulation({ seed: 1 });
  const metrics = new Metrics();
  metrics.scheduler = longWorkOf(sim.addNode('b1').runtime);
  const groups = new Set(Array.from({ length: 5_000 }, (_, i) => `é${i}`));
  let [walks, reads] = [0, 0];
  const read = (): number => {
    reads++;
    return walks;
  };
  const rows = () => {
    walks++;
    return groups;
  };
  const columns = [{ name: 'lag', kind: 'gauge', help: '', read }] as const;
  metrics.table({ labelNames: ['group'], rows, labelsOf: (group) => [group], columns });
  const route = metricsRoute(metrics);
  const scrape = async (isComplete = true): Promise<string[]> => {
    const request = { query: new URLSearchParams(), headers: {}, mayReadNames: () => isComplete };
    return String((await route.handle(request as never)).body).match(/^lag.*/gm) ?? [];
  };
  const linesOf = (value: number): string[] => Array.from(groups, (group) => `lag{group="${group}"} ${value}`);
  const [first, expected] = [scrape(), linesOf(1)];
  await sim.runUntil(() => reads > 0);
  expect(reads).toBeLessThan(1_000);
  groups.delete('é0');
  groups.add('é0');
  const pages = await sim.complete(Promise.all([first, scrape(), scrape(false), scrape()]));
  expect(pages).toEqual([expected, linesOf(2), [], linesOf(2)]);
});
