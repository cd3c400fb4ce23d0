// `NARU_SEEDS=100 npx vitest run tests/streams/simulated-faults.test.ts` plays more seeds.
import { sleep } from '@naru/runtime';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { StreamsBuilder, type Topology } from '@naru/streams';
import { expect, test } from 'vitest';
import { type Instance, text, World } from './simulated-world.ts';

const seeds = Array.from({ length: Number(process.env.NARU_SEEDS ?? 4) }, (_, index) => index + 1);
const words = ['to', 'be', 'or', 'not'];
const recordsOfWord = 40;

/** A count between two functions that are occasionally slow. */
function wordCount({ runtime: { timers, random } }: SimulatedNode): Topology {
  const slowly = (value: unknown) =>
    random.nextInt(4) > 0 ? `${value}` : sleep(timers, random.nextInt(300)).then(() => `${value}`);
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .mapValues(slowly, { concurrency: 4 })
    .groupBy(({ value }) => value, text)
    .count({ caching: false })
    .toStream()
    .mapValues(slowly)
    .to('out', text);
  return builder.build();
}

/** Injects one fault, and ends it after up to four seconds. */
async function disturb({ sim, cluster }: World, { node, app }: Instance, replace: () => void): Promise<void> {
  const broker = 1 + sim.random.nextInt(3);
  const durationMs = sim.random.nextInt(4_000);
  const faults: readonly (readonly [begin: () => unknown, end?: () => unknown])[] = [
    [() => node.crash(), replace],
    [() => app.close(), replace],
    [() => node.pause(), () => node.resume()],
    [() => sim.network.isolate(node.name)],
    [() => sim.network.cut(node.name, `b${broker}`)],
    [() => sim.network.isolate(`b${broker}`)],
    [() => cluster.crashBroker(broker), () => cluster.restartBroker(broker)],
  ];
  const [begin, end] = faults[sim.random.nextInt(faults.length)] ?? [];
  begin?.();
  await sim.runFor(durationMs + 1);
  sim.network.healAll();
  await end?.();
}

test.each(seeds)('every count is committed once while instances and brokers fail: seed %i', async (seed) => {
  const world = await World.start(['in', 'out'], seed, 3);
  const options = { numStandbyReplicas: seed % 2, producer: { transactionTimeoutMs: 2_000 } };
  const instances = [
    await world.run(wordCount, options),
    world.launch(wordCount, options),
    world.launch(wordCount, options),
  ];
  const all = [...instances];
  const producer = world.client.producer(text);
  const written = (async () => {
    for (let index = 0; index < words.length * recordsOfWord; index++) {
      await producer.send({ topic: 'in', key: `${index}`, value: words[index % words.length] as string });
      await sleep(world.cluster.client.runtime.timers, 100);
    }
  })();
  for (let fault = 0; fault < 8; fault++) {
    const victim = world.sim.random.nextInt(instances.length);
    await world.sim.runFor(world.sim.random.nextInt(1_000));
    await disturb(world, instances[victim] as Instance, () => {
      instances[victim] = world.launch(wordCount, options);
      all.push(instances[victim]);
    });
  }
  await world.sim.complete(written);
  const expected = words.flatMap((word) => Array.from({ length: recordsOfWord }, (_, index) => `${word}=${index + 1}`));
  for (let round = 0; round < 30 && (await world.read('out')).length < expected.length; round++)
    await world.sim.runFor(2_000);
  await world.sim.complete(Promise.all(instances.map(({ app }) => app.close())));
  expect(all.flatMap(({ failure }) => failure ?? [])).toEqual([]);
  const counts = await world.read('out');
  expect(words.flatMap((word) => counts.filter((count) => count.startsWith(word)))).toEqual(expected);
});
