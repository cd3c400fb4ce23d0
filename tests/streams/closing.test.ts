import { StreamsBuilder } from '@naru/streams';
import { expect, test, vi } from 'vitest';
import { text, World } from './simulated-world.ts';

const situations = ['a pending promise', 'a failed thread', 'a silent broker', 'a silent broker at the start'];
const cases = situations.flatMap((one) => (['naru', 'kafka'] as const).map((protocol) => [one, protocol] as const));

test.each(cases)('close keeps the earliest deadline with %s over %s', async (situation, protocol) => {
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
  void app.close();
  await world.sim.runFor(10);
  const startMs = node.runtime.clock.monotonicMs();
  await world.sim.complete(app.close({ timeoutMs: 500 }));
  expect(node.runtime.clock.monotonicMs() - startMs).toBeLessThan(600);
});

test('a write that the deadline interrupts is no failure of its record', async () => {
  const world = await World.start(['in', 'out']);
  const [builder, onProductionError] = [new StreamsBuilder(), vi.fn(() => 'skip' as const)];
  await world.write('in', { key: 'key', value: 'value' });
  builder
    .stream('in', text)
    .peek(() => world.cluster.node('b1').pause())
    .to('out', text);
  const { app } = await world.run(() => builder.build(), { onProductionError });
  await world.sim.runFor(1_000);
  await world.sim.complete(app.close({ timeoutMs: 0 }));
  expect(onProductionError).not.toHaveBeenCalled();
});
