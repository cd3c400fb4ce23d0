// Runs a generated topology on a simulated cluster, with several partitions and instances and with faults.
import { sleep } from '@naru/runtime';
import type { SimulatedNode } from '@naru/runtime/simulated';
import type { StreamsOptions } from '@naru/streams';
import { text, World } from '../simulated-world.ts';
import { topologyOf } from './build.ts';
import { differenceOf, resultsOf, schedules } from './check.ts';
import { caseOf } from './generate.ts';
import { type Case, closed, delays, operatorsOf, type Plan, sourcesOf } from './plan.ts';
import { type Output, run } from './run.ts';

const has = (plan: Plan, test: (one: Plan) => boolean): boolean => operatorsOf(plan).some(test);

/** The manual promises no order after a foreign-key join, nor for the delayed results of a table. */
function isPromised({ plan }: Case): boolean {
  const isUnordered = (one: Plan): boolean => delays(one) || one.op === 'joinByForeignKey';
  if (has(plan, ({ op }) => op === 'toStream' || op === 'lookup')) return !has(plan, isUnordered);
  // Tables without windows need no order, so their repartition topics have none.
  return has(plan, (one) => 'windows' in one) && !has(plan, (one) => 'after' in one);
}

/** Timestamps are distinct, because records of different partitions have no other order. */
function orderedCaseOf(seed: number): Case {
  for (let attempt = 0; ; attempt++) {
    const given = caseOf(100 * seed + attempt);
    if (!isPromised(given)) continue;
    let time = -1;
    const inputs = closed(given)
      .inputs.toSorted((a, b) => a.time - b.time)
      .map((input) => {
        time = Math.max(time + 1, input.time);
        return { ...input, time };
      });
    return { ...given, inputs };
  }
}

/** Returns how the results differ from those of one task that reads the input in order. */
export async function checkDistributed(seed: number): Promise<string | undefined> {
  const given = orderedCaseOf(seed);
  const { plan, inputs } = given;
  const world = await World.start(['out'], seed);
  const { sim } = world;
  for (const topic of sourcesOf(plan).keys()) await world.cluster.createTopic(topic, 3, 1);
  // A window emits its result only when a later record reaches its own partition.
  const waitsForRecords = has(plan, (one) => delays(one) || (one.op === 'joinStreams' && one.type !== 'join'));
  const build = ({ runtime: { timers, random } }: SimulatedNode) =>
    topologyOf(given, undefined, (source) =>
      source
        .peek(() => (seed % 2 === 0 && random.nextInt(3) === 0 ? sleep(timers, random.nextInt(900)) : undefined))
        .repartition({ ...text, partitions: waitsForRecords ? 1 : 2 }),
    );
  const options: Partial<StreamsOptions> = { maxTimestampAhead: -1, producer: { transactionTimeoutMs: 2_000 } };
  const producer = world.client.producer(text);
  const unwritten = [...inputs];
  const write = async (count: number): Promise<void> => {
    for (const { topic, key, value, time: timestamp } of unwritten.splice(0, count))
      await sim.complete(producer.send({ topic, key, value, timestamp, partition: sim.random.nextInt(3) }));
  };
  await write(sim.random.nextInt(inputs.length));
  const instances = [world.launch(build, options), world.launch(build, options), await world.run(build, options)];
  for (let left = 3; left > 0; left--) {
    await sim.runFor(1 + sim.random.nextInt(1_500));
    const [victim, fault] = [
      sim.random.nextInt(3),
      (['crash', 'crash', 'pause', 'close'] as const)[sim.random.nextInt(4)]!,
    ];
    const { node, app } = instances[victim]!;
    if (fault === 'close') void app.close();
    else node[fault]();
    await write(Math.ceil(unwritten.length / left));
    await sim.runFor(1 + sim.random.nextInt(3_000));
    if (fault === 'pause') node.resume();
    else instances[victim] = world.launch(build, options);
  }
  const expected = resultsOf(plan, run(topologyOf(given), inputs, schedules['without a cache']));
  const found = resultsOf(plan, await finalOutputs(world));
  const difference = instances.find(({ failure }) => failure)?.failure ?? differenceOf(expected, found);
  return difference === undefined ? undefined : `${JSON.stringify(plan)}\n${difference}`;
}

async function finalOutputs(world: World): Promise<Output[]> {
  await world.settle();
  const records = await world.records('out');
  return records.map(({ key, value, timestamp }) => ({ key: key as string, value, time: timestamp }));
}
