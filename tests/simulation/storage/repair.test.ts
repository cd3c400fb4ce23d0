// Row 82: a repair costs what the damage costs.

import { crc32 } from 'node:zlib';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { Operator } from '../coordinators/operator.ts';

const settings = { 'min.insync.replicas': 2, 'log.memory.bytes': 0, 'log.scrub.interval.ms': 3_600_000 };
const values = Array.from({ length: 15 }, (_, i) => `${i}`.padEnd(300_000, '.'));
const segmentBytes = 1_048_576;
const pathOf = (baseOffset: number) => `/data/t-0/${`${baseOffset}`.padStart(20, '0')}.log`;

/** Five segments with three records each. Broker 1 leads. */
async function withSegments(replicas: number[], brokerConfig = {}) {
  const operator = await Operator.start(1, { ...settings, ...brokerConfig }, 1);
  await operator.create('t', [replicas], { 'segment.bytes': `${segmentBytes}` });
  for (const value of values) await operator.send('t', value);
  const { cluster } = operator;
  const { disk } = cluster.node('b1');
  const whileStopped = async (change: () => void) => {
    await cluster.sim.complete(cluster.closeBroker(1));
    cluster.crashBroker(1);
    change();
    await cluster.restartBroker(1);
  };
  return { operator, cluster, disk, whileStopped };
}

/** Returns the offset and the number of each record, up to the record `15`. */
async function readCommitted({ client, cluster }: Operator): Promise<number[][]> {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([{ topic: 't', partition: 0 }]);
  const found: number[][] = [];
  for (let poll = 0; poll < 30 && found.at(-1)?.[1] !== 15; poll++) {
    for (const { offset, value } of await cluster.sim.complete(consumer.poll(200)))
      found.push([Number(offset), Number.parseInt(`${Buffer.from(value ?? [])}`, 10)]);
  }
  return found;
}

const allExcept = (lost: number[]) => [...values.keys(), 15].filter((i) => !lost.includes(i)).map((i) => [i, i]);

type Disk = SimulatedNode['disk'];
const flip = (baseOffset: number) => (disk: Disk) => disk.flipBit(pathOf(baseOffset), 8 * 450_000);
const lose = (baseOffset: number) => (disk: Disk) => disk.loseFile(pathOf(baseOffset));

describe('with other replicas', () => {
  test.each<[string, 'running' | 'stopped', (disk: Disk) => void, number]>([
    ['a wrong bit in the first segment', 'running', flip(0), 1],
    ['a wrong bit in a middle segment', 'running', flip(6), 1],
    ['a wrong bit in the last segment', 'running', flip(12), 1],
    ['a read that fails', 'running', (disk) => disk.spoilSector(pathOf(3), 450_000, 'fails'), 1],
    ['a read that hangs', 'running', (disk) => disk.spoilSector(pathOf(3), 450_000, 'hangs'), 1],
    ['a wrong bit on a nearly full disk', 'running', (disk) => [flip(6)(disk), disk.fillUpAfter(1_500_000)], 0],
    [
      'a wrong bit in the last segment of a nearly full disk',
      'running',
      (disk) => [flip(12)(disk), disk.fillUpAfter(500_000)],
      0,
    ],
    ['a missing first segment', 'stopped', lose(0), 0],
    ['a missing middle segment', 'stopped', lose(6), 0],
    ['a missing last segment', 'stopped', lose(12), 0],
  ])('%s transfers one segment', { timeout: 60_000 }, async (_, when, damage, quarantinedCount) => {
    const { operator, cluster, disk, whileStopped } = await withSegments([1, 2, 3]);
    if (when === 'stopped') await whileStopped(() => damage(disk));
    else {
      damage(disk);
      for (const offset of values.keys())
        await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(offset, 1, 15)]));
    }
    await cluster.sim.runUntil(() => cluster.leaderOf('t', 0) === 2 && cluster.isrOf('t', 0).length === 3, 30_000);
    const sentBytes = cluster.broker(2).replicas.traffic.replicationBytesOut.value;
    expect(Math.ceil(sentBytes / segmentBytes)).toBe(1);
    expect([...disk.files().keys()].filter((path) => /-stray.*log$/.test(path))).toHaveLength(quarantinedCount);
    await operator.admin((admin) => admin.electLeaders('preferred').orThrow());
    await cluster.sim.runFor(500);
    expect((await operator.read('t')).map((value) => values.indexOf(value))).toEqual([...values.keys()]);
    expect([cluster.leaderOf('t', 0), cluster.failures]).toEqual([1, []]);
  });

  test('the whole log is fetched again if the next segment is unreadable too', async () => {
    const { cluster, disk } = await withSegments([1, 2, 3]);
    const contents = () => [0, 3, 6, 9, 12].map((offset) => crc32(disk.contentOf(pathOf(offset))));
    const intact = contents();
    flip(6)(disk);
    disk.spoilSector(pathOf(9), 0, 'fails');
    await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(7, 1, 15)]));
    await cluster.sim.runUntil(() => cluster.leaderOf('t', 0) === 2 && cluster.isrOf('t', 0).length === 3, 30_000);
    const sentBytes = cluster.broker(2).replicas.traffic.replicationBytesOut.value;
    expect([Math.ceil(sentBytes / segmentBytes), contents(), cluster.failures]).toEqual([5, intact, []]);
  });

  test.each([Number.POSITIVE_INFINITY, 1_500_000])(
    'a power failure at any point of a repair loses nothing, with %d free bytes',
    { timeout: 120_000 },
    async (freeBytes) => {
      const { cluster, disk } = await withSegments([1, 2, 3]);
      const intact = Buffer.from(disk.contentOf(pathOf(6)));
      const isRepaired = () => cluster.isrOf('t', 0).length === 3 && cluster.broker(1).replicas.damaged.length === 0;
      for (let delayMs = 0, wasRepaired = false; !wasRepaired; delayMs += 3) {
        flip(6)(disk);
        disk.fillUpAfter(freeBytes);
        await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(7, 1, 15)]));
        await cluster.sim.runUntil(() => disk.files().has('/data/t-0/repair.cleaned'));
        await cluster.sim.runFor(delayMs);
        wasRepaired = isRepaired();
        cluster.losePowerOfBroker(1);
        await cluster.restartBroker(1);
        await cluster.sim.runFor(1_000);
        await cluster.sim.runUntil(isRepaired);
        expect(intact.equals(disk.contentOf(pathOf(6)))).toBe(true);
        expect(cluster.logOf(1, 't')).toMatchObject({ logStartOffset: 0, logEndOffset: 15 });
      }
    },
  );
});

test.each([0, 2, -1])('the repair of segment %i keeps aborted records hidden', { timeout: 60_000 }, async (index) => {
  const operator = await Operator.start(1, { ...settings, 'transaction.state.log.num.partitions': 1 });
  const { cluster } = operator;
  await operator.create('t', [[1, 2, 3]], { 'segment.bytes': `${segmentBytes}` });
  const producer = operator.client.producer({ transactionalId: 'shop' });
  // Every second segment ends inside a transaction.
  for (let i = 0; i < 7; i++) {
    const transaction = await cluster.sim.complete(producer.transaction());
    for (const value of values.slice(2 * i, 2 * i + 2))
      await cluster.sim.complete(transaction.send({ topic: 't', value }));
    await cluster.sim.complete(i % 3 === 2 ? transaction.commit() : transaction.abort());
  }
  await operator.send('t', '15');
  const { baseOffset = -1 } = cluster.logOf(1, 't')?.segments.at(index) ?? {};
  flip(baseOffset)(cluster.node('b1').disk);
  for (let offset = 0; offset < 22; offset++)
    await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(offset, 1, 22)]));
  await cluster.sim.runUntil(() => cluster.leaderOf('t', 0) === 2 && cluster.isrOf('t', 0).length === 3, 30_000);
  await operator.admin((admin) => admin.electLeaders('preferred').orThrow());
  expect((await readCommitted(operator)).map(([, value]) => value)).toEqual([4, 5, 10, 11, 15]);
  expect(cluster.leaderOf('t', 0)).toBe(1);
});

describe('with a single replica', () => {
  test('a power failure at any point of a salvage costs no intact record', { timeout: 120_000 }, async () => {
    for (let delayMs = 0, wasSalvaged = false; !wasSalvaged; delayMs += 2) {
      const { operator, cluster, disk, whileStopped } = await withSegments([1]);
      await whileStopped(() => flip(6)(disk));
      await cluster.sim.runFor(500);
      await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(7, 1, 15)]));
      await cluster.sim.runFor(500);
      void operator.client
        .admin()
        .electLeaders('unclean')
        .settled()
        .catch(() => {});
      await cluster.sim.runUntil(() => disk.files().has('/data/t-0/repair.cleaned'));
      await cluster.sim.runFor(delayMs);
      wasSalvaged = cluster.logOf(1, 't') !== undefined && cluster.broker(1).replicas.damaged.length === 0;
      cluster.losePowerOfBroker(1);
      await cluster.restartBroker(1);
      await cluster.sim.runFor(1_000);
      await operator.admin((admin) => admin.electLeaders('unclean').settled());
      await operator.send('t', '15');
      expect(await readCommitted(operator), `${delayMs} ms`).toEqual(allExcept([7]));
    }
  });

  test('a segment that disappears during its salvage ends the log there, and the later segments are quarantined', async () => {
    const { operator, cluster, disk, whileStopped } = await withSegments([1]);
    await whileStopped(() => flip(6)(disk));
    await cluster.sim.runFor(500);
    await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(7, 1, 15)]));
    await cluster.sim.runFor(500);
    const election = operator.client.admin().electLeaders('unclean').settled();
    await cluster.sim.runUntil(() => disk.files().has('/data/t-0/repair.cleaned'));
    lose(6)(disk);
    await cluster.sim.complete(Promise.resolve(election));
    await operator.send('t', '15');
    expect((await readCommitted(operator)).map(([, number]) => number)).toEqual([0, 1, 2, 3, 4, 5, 6, 15]);
    const quarantined = [...disk.files().keys()].filter((path) => /-stray.*0(09|12)\.log$/.test(path));
    expect([quarantined.length, cluster.failures]).toEqual([2, []]);
  });

  test('a crash while the damaged segment is quarantined and not yet replaced costs no intact record', async () => {
    const { operator, cluster, disk, whileStopped } = await withSegments([1]);
    await whileStopped(() => flip(6)(disk));
    await cluster.sim.runFor(500);
    await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(7, 1, 15)]));
    await cluster.sim.runFor(500);
    void Promise.allSettled([operator.client.admin().electLeaders('unclean').settled()]);
    await cluster.sim.runUntil(() => !disk.files().has('/data/t-0/00000000000000000006.log'));
    cluster.crashBroker(1);
    await cluster.restartBroker(1);
    await cluster.sim.runFor(1_000);
    await operator.admin((admin) => admin.electLeaders('unclean').settled());
    await operator.send('t', '15');
    expect(await readCommitted(operator)).toEqual(allExcept([7]));
  });

  test.each<[string, (disk: Disk) => void, number[]]>([
    ['the first segment', lose(0), [0, 1, 2]],
    ['a middle segment', lose(6), [6, 7, 8]],
    ['the last segment', lose(12), [12, 13, 14]],
    ['all segments', (disk) => [0, 3, 6, 9, 12].map((each) => lose(each)(disk)), [...values.keys()]],
    ['a segment and two batches', (disk) => [lose(0), flip(6), flip(12)].map((each) => each(disk)), [0, 1, 2, 7, 13]],
  ])(
    'the loss of %s is announced, and the other records keep their offsets',
    { timeout: 60_000 },
    async (_, damage, lost) => {
      const { operator, cluster, disk, whileStopped } = await withSegments([1]);
      await whileStopped(() => damage(disk));
      await cluster.sim.runFor(2_000);
      expect(await cluster.untilCondition(1, 'log-damaged')).toMatch(`drops at most ${lost.length} records`);
      await operator.admin((admin) => admin.electLeaders('unclean').orThrow());
      await operator.send('t', '15');
      await whileStopped(() => {});
      expect(await readCommitted(operator)).toEqual(allExcept(lost));
    },
  );
});
