import { StreamsBuilder } from '@naru/streams';
import { expect, test } from 'vitest';
import { text, World } from './simulated-world.ts';

const situations = ['a pending promise', 'a failed thread', 'a silent broker', 'a silent broker at the start'];
const cases = situations.flatMap((one) => (['naru', 'kafka'] as const).map((protocol) => [one, protocol] as const));

test.each(cases)('close keeps its deadline with %s over %s', async (situation, protocol) => {
  const world = await World.start(['in']);
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .filter(() => (situation === 'a failed thread' ? expect.unreachable() : new Promise<boolean>(() => {})));
  const { app, node } = world.launch(() => builder.build(), { protocol, onError: () => 'replace-thread' });
  if (!situation.endsWith('start')) await world.sim.runUntil(() => app.state === 'running');
  if (!situation.includes('silent')) await world.write('in', { key: 'key', value: 'value' });
  else world.cluster.node('b1').pause();
  await world.sim.runFor(200);
  const startMs = node.runtime.clock.monotonicMs();
  await world.sim.complete(app.close({ timeoutMs: 500 }));
  expect(node.runtime.clock.monotonicMs() - startMs).toBeLessThan(600);
});
