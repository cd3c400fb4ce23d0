import { Client } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { damagedBytes } from '../damage/file-damage.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes } from '../workload.ts';

const topic = 'events';
const cases = ['stopped', 'killed'].flatMap((stop) =>
  ['first', 'last'].flatMap((segment) => [0, 1, 2].map((position) => ({ stop, segment, position }))),
);

describe('row 66: a corrupt leader epoch that no checkpoint refutes loses no records, and the partition recovers', () => {
  test.each(cases)('$stop, $segment segment, started after $position others', async ({ stop, segment, position }) => {
    const cluster = await SimulatedCluster.start({ seed: 66, coordinators: 1 });
    const { sim } = cluster;
    await cluster.createTopic(topic, 1, 3, { 'segment.ms': '1000' });
    const faulty = await cluster.untilLed(topic, 0);
    const producer = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).producer();
    const values = ['a', 'b', 'c', 'd', 'e', 'f'];
    for (const value of values) {
      if (value === 'd') await sim.runFor(1_500);
      await sim.complete(producer.send({ topic, value }));
    }
    const { directory, segments } = cluster.logOf(faulty, topic) ?? expect.unreachable();
    expect(segments).toHaveLength(2);
    const path = segments.at(segment === 'first' ? 0 : -1)?.path('.log') ?? '';
    if (stop === 'stopped') await sim.complete(Promise.all(cluster.brokerIds.map((id) => cluster.closeBroker(id))));
    for (const id of cluster.brokerIds) cluster.crashBroker(id);

    const node = cluster.node(`b${faulty}`);
    node.restart();
    const { disk } = node.runtime;
    await sim.complete(disk.replaceFile(path, damagedBytes(await sim.complete(disk.readFile(path)), 'flipped-epoch')));
    // The journal would restore the batch.
    const isEvidence = (file: string): boolean =>
      /\.journal$/.test(file) || (file.startsWith(directory) && /epoch/.test(file));
    for (const file of [...node.disk.files().keys()].filter(isEvidence)) await sim.complete(disk.remove(file));
    node.crash();
    await sim.runFor(10_000);

    for (const id of cluster.brokerIds.filter((id) => id !== faulty).toSpliced(position, 0, faulty)) {
      await cluster.restartBroker(id);
      await sim.runFor(3_000);
    }
    await sim.runFor(5_000);
    expect(cluster.failures).toEqual([]);
    expect(cluster.isrOf(topic, 0)).toHaveLength(3);
    await sim.complete(producer.send({ topic, value: 'g' }));
    expect([...(await sim.complete(readAll(cluster, topic, 0))).values()]).toEqual([...values, 'g']);
    expect(new Set((await sim.complete(replicaBytes(cluster, topic, 0))).values()).size).toBe(1);
  });
});
