import { backupMethods, createRpc } from '@naru/rpc';
import { expect, test } from 'vitest';
import { numbers, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { SmallDisks } from '../space/small-disks.ts';

const diskBytes = 12 * 1_048_576;
const recordBytes = 100_000;
const url = 's3://backups';

test.each([
  ['default settings', {}, false],
  ['a local limit', { 'local.retention.bytes': '2000000' }, false],
  ['an outage of the store that fills them', {}, true],
  ['a crash of all brokers during such an outage', {}, true],
  ['two smaller disks in such an outage', {}, true],
  ['two smaller disks and a crash in such an outage', {}, true],
  ['two smaller disks that leave the ISR in such an outage', { 'min.insync.replicas': '1' }, true],
])(
  'a topic outgrows its disks, with %s',
  async (name, settings, hasOutage) => {
    const cluster = await SmallDisks.start({
      seed: Number(process.env.NARU_SEED ?? 1),
      diskBytes: (name.includes('smaller') ? [1, 0.5, 0.5] : [1, 1, 1]).map((share) => share * diskBytes),
    });
    const { sim, client } = cluster;
    const channel = await sim.complete(createRpc(cluster.node('client').runtime).connect({ host: 'b1', port: 9092 }));
    const { enableBackup } = backupMethods;
    await sim.complete(channel.call(enableBackup, { ...enableBackup.request.decode(new Uint8Array()), url }));
    const configs = { 'remote.storage.enable': 'true', 'min.insync.replicas': '2', ...settings };
    await sim.complete(
      client
        .admin()
        .createTopics([{ name: 'events', partitions: 3, replicationFactor: 3, configs }])
        .orThrow(),
    );
    if (hasOutage) {
      sim.at(3_000, () => Object.assign(sim.bucket(url).faults, { outage: 'refuse' }));
      sim.at(55_000, () => sim.bucket(url).heal());
    }
    for (const broker of name.includes('crash') ? ['b1', 'b2', 'b3'] : []) {
      sim.at(25_000, () => cluster.kill(broker));
      sim.at(30_000, () => cluster.start(broker));
    }
    const producer = client.producer();
    const values = numbers(Math.ceil(((hasOutage ? 2 : 10) * diskBytes) / recordBytes));
    let longestMs = 0;
    for (const value of values) {
      const startMs = sim.nowMs;
      await sim.complete(
        producer.send({ topic: 'events', partition: Number(value) % 3, key: Buffer.alloc(recordBytes), value }),
        130_000,
      );
      longestMs = Math.max(longestMs, sim.nowMs - startMs);
      await sim.runFor(50);
    }
    if (hasOutage) expect(longestMs).toBeGreaterThan(15_000);
    else expect(longestMs).toBeLessThan(500);
    const partitions = [0, 1, 2].map((partition) => ({ topic: 'events', partition }));
    const read = await sim.complete(valuesOf({ client, pause: async () => {} }, partitions));
    expect(read.toSorted()).toEqual(values.toSorted());
    const placements = () => cluster.brokers()[0]?.publisher.image.topics.get('events')?.partitions ?? [];
    await sim.runUntil(() => placements().filter(({ state }) => state?.isr.length === 3).length === 3, 60_000);
    expect(cluster.exits).toEqual([]);
  },
  300_000,
);
