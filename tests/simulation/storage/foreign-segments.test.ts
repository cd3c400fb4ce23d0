// Row 98: one host has a segment of another partition.
import { DiskError } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { Operator } from '../coordinators/operator.ts';
import { replicaBytes } from '../workload.ts';

const [own, other] = ['/data/t-0/', '/data/t-1/'];
const segment = '00000000000000000000.log';
/** The files that the host loses, and those that it takes from the other partition. */
const mistakes = {
  'a segment': { lost: /nothing/, copied: segment },
  'a segment alone': { lost: /^\/data\/t-0\/./, copied: segment },
  'a whole directory': { lost: /^\/data\/t-0\/./, copied: '' },
  'a directory without the manifest': { lost: /log-manifest|^\/data\/t-0\/./, copied: '' },
  'only a lost state': { lost: /t-0\/log-state/, copied: 'nothing' },
};
const usual = { ownCount: 3, foreignCount: 6, mistake: 'a segment alone', stop: 'killed', victim: 1 };

/** Stops all brokers, and damages the victim. The other partition has records of a later epoch. */
async function stopAndDamage(changes: Partial<typeof usual>) {
  const { ownCount, foreignCount, mistake, stop, victim } = { ...usual, ...changes };
  const operator = await Operator.start(1, { 'min.insync.replicas': 2 }, 1);
  const { cluster } = operator;
  const { sim, brokerIds } = cluster;
  await operator.create('t', [[...brokerIds], [...brokerIds]]);
  const values = Array.from({ length: ownCount }, (_, i) => `own ${i}`);
  for (const value of values) await operator.send('t', value);
  await sim.complete(cluster.closeBroker(1));
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  await sim.runFor(5_000);
  for (let i = 0; i < foreignCount; i++) await operator.send('t', `foreign ${i}`, 1);
  if (stop === 'stopped') await sim.complete(Promise.all(brokerIds.map((id) => cluster.closeBroker(id))));
  for (const id of brokerIds) cluster.crashBroker(id);
  const { disk } = cluster.node(`b${victim}`);
  const { lost, copied } = mistakes[mistake as keyof typeof mistakes];
  const image = new Map([...disk.image()].filter(([path]) => !lost.test(path)));
  for (const [path, entry] of [...image])
    if (path.startsWith(other + copied)) image.set(path.replace(other, own), entry);
  disk.restore(image);
  await sim.runFor(10_000);
  const start = async (...ids: number[]) => {
    for (const id of ids) await cluster.restartBroker(id).then(() => sim.runFor(2_000));
  };
  const expectOwnRecords = async (replicasCount = 3) => {
    await operator.send('t', 'next');
    await sim.runFor(10_000);
    expect(await operator.read('t')).toEqual([...values, 'next']);
    expect(cluster.isrOf('t', 0)).toHaveLength(replicasCount);
    expect(new Set((await sim.complete(replicaBytes(cluster, 't', 0))).values()).size).toBe(1);
    expect(cluster.failures).toEqual([]);
  };
  return { cluster, start, expectOwnRecords };
}

describe('row 98: a foreign segment replaces no records', () => {
  const cases = Object.keys(mistakes).flatMap((mistake) => [
    ...['stopped', 'killed'].flatMap((stop) => [0, 3].map((ownCount) => ({ mistake, stop, ownCount, victim: 1 }))),
    { mistake, foreignCount: 1, victim: 2 },
  ]);

  test.each(cases)('after %j', async (changes) => {
    const { start, expectOwnRecords } = await stopAndDamage(changes);
    await start(...new Set([changes.victim, 1, 2, 3]));
    await expectOwnRecords();
  });

  test('if its broker restarts again before the election', async () => {
    const { cluster, start, expectOwnRecords } = await stopAndDamage({});
    await start(1);
    cluster.crashBroker(1);
    await start(1, 2, 3);
    await expectOwnRecords();
  });

  test('if its broker starts last', async () => {
    const { start, expectOwnRecords } = await stopAndDamage({ mistake: 'a whole directory' });
    await start(2, 3, 1);
    await expectOwnRecords();
  });

  test('the wait for the third broker names it, and ends', async () => {
    const { cluster, start, expectOwnRecords } = await stopAndDamage({});
    await start(1, 2);
    expect(await cluster.untilCondition(1, 'partitions-without-leader')).toMatch('t-0 (waits for broker 3');
    await cluster.sim.runFor(30_000);
    await expectOwnRecords(2);
  });
});

describe('row 98: an intact log does not yield to the only other member, which has lost its records', () => {
  async function withTwoReplicas(leader: number) {
    const operator = await Operator.start(1, { 'min.insync.replicas': 2 }, 1);
    const { cluster } = operator;
    await operator.create('t', [[leader, 3 - leader]]);
    await cluster.sim.runFor(2_000);
    const olderCopy = cluster.node('b2').disk.image();
    const acknowledged: string[] = [];
    const producer = operator.client.producer();
    const send = (value: string) => producer.send({ topic: 't', value }).then(() => void acknowledged.push(value));
    /** Broker 1 has no space for the state of its log until the returned function is called. */
    const withoutSpace = () => {
      const { disk } = cluster.node('b1').runtime;
      let isFull = true;
      for (const method of ['open', 'openNow'] as const) {
        const original = disk[method].bind(disk) as (...args: unknown[]) => never;
        disk[method] = (...args: unknown[]) => {
          if (isFull && args.some((path) => /t-0\/log-state$/.test(`${path}`)))
            throw new DiskError('full', own, 'full');
          return original(...args);
        };
      }
      return () => {
        isFull = false;
      };
    };
    const expectKept = async () => {
      const before = [...acknowledged];
      cluster.node('b1').losePower({ unsynced: 'lost' });
      for (const id of [1, 2]) cluster.crashBroker(id);
      cluster.node('b2').disk.restore(olderCopy);
      await cluster.sim.runFor(10_000);
      for (const id of [2, 1]) await cluster.restartBroker(id);
      await cluster.sim.complete(send('next'));
      expect((await operator.read('t')).slice(0, before.length)).toEqual(before);
      expect(cluster.failures).toEqual([]);
    };
    return { cluster, acknowledged, send, withoutSpace, expectKept };
  }

  describe.each([1, 2])('with broker %i as the leader', (leader) => {
    test.each([false, true])(
      'after a full disk has refused the description of a batch (space returns: %s)',
      async (spaceReturns) => {
        const { cluster, acknowledged, send, withoutSpace, expectKept } = await withTwoReplicas(leader);
        const freeSpace = withoutSpace();
        void send('first');
        await cluster.sim.runFor(2_000);
        if (spaceReturns) {
          freeSpace();
          await cluster.sim.runFor(2_000);
          expect(acknowledged).toEqual(['first']);
        }
        await expectKept();
      },
    );
  });
});
