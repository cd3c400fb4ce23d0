// A group in which one instance does not merge repartition topics by time.
import { sleep } from '@naru/runtime';
import { StreamsBuilder, type StreamsOptions, windows } from '@naru/streams';
import { expect, test } from 'vitest';
import { type Instance, text, World } from './simulated-world.ts';

/** One input partition is slow, so that readers have processed records far beyond their committed offsets. */
function launch(world: World, options: Partial<StreamsOptions>, hasWindows = true): Instance {
  return world.launch(({ runtime }) => {
    const builder = new StreamsBuilder();
    const stream = builder
      .stream('in', text)
      .peek(({ timestamp }) => (timestamp % 2 === 0 ? sleep(runtime.timers, 200) : undefined))
      .selectKey(({ value }) => value)
      .repartition({ ...text, name: 'by-value' });
    stream.to('out', text);
    if (hasWindows)
      stream
        .groupByKey(text)
        .windowedBy(windows.tumbling({ size: '1h', grace: 0 }))
        .count();
    return builder.build();
  }, options);
}

test('an instance whose topology has no windows repeats no record when it joins in a backlog', async () => {
  const world = await World.start(['in', 'out']);
  const records = Array.from({ length: 200 }, (_, i) => ({ key: 'k', value: `${i}`, timestamp: i, partition: i % 2 }));
  await world.write('in', ...records);
  const { app } = launch(world, {});
  await world.sim.runUntil(() => app.tasks.active.length > 0);
  await world.sim.runFor(2_000);
  const joined = launch(world, {}, false);
  await world.settle();
  expect(joined.app.tasks.active).toHaveLength(2);
  expect((await world.read('out')).sort()).toEqual(records.map(({ value }) => `${value}=${value}`).sort());
});

test.each([
  ['classic', { instanceId: 'a' }, { instanceId: 'b' }],
  ['streams', {}, {}],
] as const)('a member of a %s group is reported until it restarts with the merge', async (groupProtocol, a, b) => {
  const world = await World.start(['in', 'out']);
  const first = launch(world, { groupProtocol, ...a });
  const last = launch(world, { groupProtocol, ...b, maxTaskIdle: -1 });
  await world.sim.runUntil(() => first.app.health().status === 'degraded' && last.app.state === 'running');
  expect(first.app.health().reasons).toEqual([expect.stringContaining("'maxTaskIdle' -1")]);
  await world.sim.complete(last.app.close());
  const restarted = launch(world, { groupProtocol, ...b });
  await world.sim.runFor(groupProtocol === 'classic' ? 3_000 : 10_000);
  expect([first, restarted].map(({ app }) => app.health().status)).toEqual(['running', 'running']);
});
