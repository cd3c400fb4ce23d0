import { createBroker, parseBrokerConfig } from '@naru/broker';
import type { DiskImage } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { electionStage, topic } from '../replication/election-stage.ts';

const replicated = { 'min.insync.replicas': '2' };
const expiryMs = 8_000;

/** A cluster with default settings, in which a second process can start with the id of broker 1. */
async function stage(configs: Record<string, string>, replicas = [1, 2, 3]) {
  const base = await electionStage(configs, { replicas });
  const { cluster, sim } = base;
  const twin = sim.addNode('twin');
  const startTwin = (disk: DiskImage) => {
    twin.disk.restore(disk);
    const settings = { 'log.dirs': '/data', listeners: 'PLAINTEXT://twin:9092', 'coordinator.connect': 'c1:2181' };
    return createBroker(twin.runtime, parseBrokerConfig({ 'broker.id': 1, ...settings }));
  };
  return { ...base, twin, startTwin, old: cluster.node('b1'), original: cluster.broker(1) };
}

describe('two processes with one broker id (row 122)', () => {
  test.each(['an empty disk', 'a copy of its disk'])(
    'a frozen broker that was replaced with %s is not elected with the membership of its replacement',
    async (disk) => {
      const { cluster, sim, twin, old, original, startTwin, write, read, values, untilIsr } = await stage(replicated);
      await write(20);
      old.pause();
      await sim.runFor(expiryMs);
      await sim.complete(startTwin(disk === 'an empty disk' ? new Map() : old.disk.image()));
      await untilIsr(3);
      await write(30);
      twin.crash();
      for (const id of [2, 3]) cluster.crashBroker(id);
      await sim.runFor(expiryMs);
      old.resume();
      await sim.runFor(expiryMs);
      expect(original.self).toBeDefined();
      expect(cluster.leaderOf(topic, 0)).toBeUndefined();
      for (const id of [2, 3]) await cluster.restartBroker(id);
      await write(1);
      await sim.runUntil(() => cluster.logOf(1, topic)?.logEndOffset === values.length);
      expect(await read()).toEqual(values);
    },
  );

  test('a frozen broker keeps its own membership, although a replacement has registered in between', async () => {
    const { cluster, sim, twin, old, startTwin, write, read, values } = await stage({}, [1]);
    await write(5);
    old.pause();
    await sim.runFor(expiryMs);
    await sim.complete(startTwin(new Map()));
    await sim.runFor(1_000);
    twin.crash();
    await sim.runFor(expiryMs);
    old.resume();
    await write(1);
    expect(await read()).toEqual(values);
    expect(cluster.failures).toEqual([]);
  });

  test('a frozen broker with its own membership leads without waiting for the logs of the other members', async () => {
    const { cluster, sim, twin, old, startTwin, write } = await stage(replicated);
    await write(5);
    old.pause();
    for (const id of [2, 3]) cluster.crashBroker(id);
    await sim.runFor(expiryMs);
    await sim.complete(startTwin(old.disk.image()));
    await sim.runFor(1_000);
    twin.crash();
    await sim.runFor(expiryMs);
    old.resume();
    await sim.runFor(expiryMs);
    expect(cluster.leaderOf(topic, 0)).toBe(1);
    expect(cluster.failures).toEqual([]);
  });

  test('a copy of the disk does not expel the running broker, and ends with the cause', async () => {
    const { cluster, sim, old, original, startTwin, write } = await stage(replicated);
    await write(5);
    const { self } = original;
    await expect(sim.complete(startTwin(old.disk.image()))).rejects.toThrow(
      /broker id 1 is in use by a broker at PLAINTEXT:\/\/b1:9092 with a copy of this data directory/,
    );
    expect(original.self).toBe(self);
    expect(cluster.isrOf(topic, 0)).toHaveLength(3);
  });

  test('a broker that moves to another address does not wait for its old session', async () => {
    const { cluster, sim, old, startTwin } = await stage(replicated);
    old.losePower({ silent: true });
    const moved = await sim.complete(startTwin(old.disk.image()), 2_000);
    await sim.runUntil(() => cluster.broker(2).publisher.image.brokers.get(1)?.epoch === moved.self?.brokerEpoch, 100);
  });

  /** The original is frozen for less than its session timeout, so its session is still valid. */
  async function expelled() {
    const scene = await stage(replicated);
    const { cluster, sim, old, startTwin, write } = scene;
    await write(5);
    old.pause();
    const copy = await sim.complete(startTwin(old.disk.image()), 3_000);
    old.resume();
    expect(await cluster.untilCondition(1, 'not-registered')).toMatch(/PLAINTEXT:\/\/twin:9092 with a copy of/);
    expect(scene.original.self).toBeUndefined();
    return { ...scene, copy };
  }

  test('a broker whose registration was taken says so, and registers again when the other process ends', async () => {
    const { cluster, sim, twin, original, write, read, values } = await expelled();
    await write(5);
    twin.crash();
    await sim.runUntil(() => cluster.logOf(1, topic)?.logEndOffset === values.length, 10_000);
    expect(original.self).toBeDefined();
    expect(await read()).toEqual(values);
    expect(cluster.failures).toEqual([]);
  });

  test('a broker whose registration was taken ends if the other process stays', async () => {
    const { cluster, sim, copy } = await expelled();
    const { self } = copy;
    await sim.runUntil(() => cluster.failures.length > 0, 25_000);
    expect(cluster.failures).toMatchObject([{ code: 'broker-id-taken' }]);
    expect(copy.self).toBe(self);
  });
});
