import { expect, test } from 'vitest';
import { DisksStage, topic } from './disks-stage.ts';

/** Starts broker 1 with each directory alone. Whatever it acknowledges then must survive. */
async function runOnEachDirectory(stage: DisksStage): Promise<void> {
  for (const path of ['/b', '/a']) {
    await stage.restart(() => stage.disk.volume(path).unmount());
    if (stage.cluster.leaderOf(topic, 0) !== undefined) await stage.write(0, 2);
    stage.disk.volume(path).heal();
  }
}

const faults: Record<string, (stage: DisksStage) => unknown> = {
  'a power failure': (stage) => stage.cluster.losePowerOfBroker(1),
  'a crash and two unmounted disks': (stage) => stage.cluster.crashBroker(1),
  'a failed source': (stage) => stage.disk.volume('/a').fail(),
  'an unmounted source': (stage) => stage.disk.volume('/a').unmount(),
  'a failed target': (stage) => stage.disk.volume('/b').fail(),
  'a full target': (stage) => stage.disk.volume('/b').fill(),
};

// With a single replica, no other broker can hide a loss.
test.each(Object.keys(faults))('a move loses nothing after %s at any time', { timeout: 120_000 }, async (fault) => {
  const states = new Set<string>();
  for (let delayMs = 0; !states.has('/b/events-0'); delayMs += 0.6) {
    const stage = await DisksStage.start({ brokers: 1 });
    const { sim } = stage.cluster;
    // Writes with acks=0 continue while the syncs pause.
    const eager = stage.client.producer({
      acks: 0,
      'linger.ms': 0,
      'delivery.timeout.ms': 40,
      'request.timeout.ms': 40,
    });
    await sim.complete(eager.send({ topic, partition: 0, value: 'unsynced' }));
    const producer = stage.produce(0);
    await stage.move(0, '/b');
    for (let atMs = 0; atMs < delayMs; atMs += 0.5) {
      sim.at(atMs, () => void eager.send({ topic, partition: 0, value: 'unsynced' }).catch(() => {}));
    }
    await sim.runFor(delayMs);
    states.add(stage.copiesOf(0).join());
    faults[fault]?.(stage);
    await sim.runFor(20);
    await sim.complete(producer.stop());
    for (const path of ['/a', '/b']) stage.disk.volume(path).heal();
    if (fault.includes('two unmounted')) await runOnEachDirectory(stage);
    await stage.restart();
    await stage.expectWhole();
    expect(stage.copiesOf(0), `after ${delayMs} ms`).toHaveLength(1);
  }
  expect([...states]).toEqual(expect.arrayContaining(['/a/events-0,/b/events-0', '/a/events-0.ID-delete,/b/events-0']));
});
