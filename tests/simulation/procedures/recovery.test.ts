import { createBroker, parseBrokerConfig } from '@naru/broker';
import { fetchState, restoreCoordinator } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { Operator } from '../coordinators/operator.ts';
import { pick } from '../swarm/parameters.ts';

const topic = 'events';

// A recovery gives up committed metadata on purpose, so the invariants of the random runs do not apply to it.
test.each(testSeeds([1, 2, 3, 4]))(
  'seed %i: a replaced broker that returns during a recovery of the coordinators loses no record',
  async (seed) => {
    const operator = await Operator.start(seed);
    const { cluster } = operator;
    const { sim } = cluster;
    const random = sim.random.fork('recovery');
    const values: string[] = [];
    const write = async (): Promise<void> => {
      for (let left = random.nextInt(3); left > 0; left--) {
        values.push(`${values.length}`);
        await operator.send(topic, values.at(-1) as string);
      }
    };
    await operator.create(topic, [[1, 2, 3]], { 'min.insync.replicas': '2' });
    const early = await operator.on(1, fetchState);
    await write();

    const [old, twin] = [cluster.node('b1'), sim.addNode('twin')];
    const older = old.disk.image();
    await write();
    old.pause();
    twin.disk.restore(pick([new Map(), older, old.disk.image()], random));
    const settings = { 'broker.id': 1, 'log.dirs': '/data', listeners: 'PLAINTEXT://twin:9092' };
    const config = parseBrokerConfig({ ...settings, 'coordinator.connect': 'c1:2181,c2:2181,c3:2181' });
    const replacement = await sim.complete(createBroker(twin.runtime, config));
    replacement.onFailure(() => twin.crash());
    await sim.runFor(pick([0, 3_000], random));
    await write();

    const snapshot = pick([undefined, early, await operator.on(1, fetchState)], random);
    for (const id of cluster.coordinatorIds) cluster.crashCoordinator(id);
    sim.at(random.nextInt(6_000), () => old.resume());
    if (random.chance(0.5)) sim.at(random.nextInt(6_000), () => twin.crash());
    await operator.on(1, (client) => restoreCoordinator(client, { snapshot }));
    for (const id of cluster.coordinatorIds) await cluster.restartCoordinator(id);
    await sim.runFor(10_000);

    values.push('last');
    await operator.send(topic, 'last');
    // The leader may be the replacement, which `operator.read` does not know.
    const consumer = operator.client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    const read: string[] = [];
    await sim.complete(
      (async () => {
        while (read.at(-1) !== 'last') read.push(...(await consumer.poll(500)).map(({ value }) => `${value}`));
      })(),
    );
    expect(read).toEqual(values);
  },
);
