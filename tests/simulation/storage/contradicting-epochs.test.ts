// Row 99: a leader finds no divergence in the log of a follower, but continues it with an earlier epoch.

import { batchesOf, batchLayout } from '@naru/record';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { Operator } from '../coordinators/operator.ts';
import { withBit } from '../damage/file-damage.ts';
import { acceptEpochs } from './stored-state.ts';

const segment = '/data/t-0/00000000000000000000.log';
const values = ['a', 'b', 'c', 'd', 'e', 'f'];

async function started(replicas: number[], minIsr = 2): Promise<Operator> {
  const operator = await Operator.start(1, { 'log.journal.bytes': 0, 'min.insync.replicas': minIsr }, 1);
  await operator.create('t', [replicas]);
  for (const value of values.slice(0, 3)) await operator.send('t', value);
  return operator;
}

async function sendToLeader({ cluster, client }: Operator, value: string): Promise<void> {
  const producer = client.producer({ acks: 1, 'enable.idempotence': false });
  await cluster.sim.complete(producer.send({ topic: 't', partition: 0, value }).then(() => producer.close()));
}

async function stop({ cluster }: Operator, id: number): Promise<void> {
  await cluster.sim.complete(cluster.closeBroker(id));
  cluster.crashBroker(id);
}

function epochsOf({ cluster }: Operator, id: number, path = segment): number[] {
  const bytes = cluster.node(`b${id}`).disk.contentOf(path);
  return [...batchesOf(bytes)].map(({ header }) => header.partitionLeaderEpoch);
}

/** Changes the epochs of the first batches of a stopped broker, and makes its state agree. */
function setEpochs({ cluster }: Operator, id: number, epochs: readonly number[]): void {
  const { disk } = cluster.node(`b${id}`);
  const bytes = Buffer.from(disk.contentOf(segment));
  for (const [i, { position }] of [...batchesOf(bytes)].slice(0, epochs.length).entries())
    bytes.writeInt32BE(epochs[i] ?? 0, position + batchLayout.partitionLeaderEpoch);
  disk.writeAtRest(segment, bytes);
  acceptEpochs(disk, '/data/t-0');
}

function quarantining({ cluster }: Operator): number[] {
  return cluster.brokerIds.filter((id) => [...cluster.node(`b${id}`).disk.files().keys()].join().includes('-stray'));
}

/** Broker 3 is stopped with three records, of which the last has the epoch that broker 1 begins at offset 4. */
async function withEarlyEpoch(replicas: number[], minIsr = 2): Promise<Operator> {
  const operator = await started(replicas, minIsr);
  const { cluster } = operator;
  cluster.crashBroker(3);
  await cluster.sim.runFor(15_000);
  await sendToLeader(operator, 'd');
  await stop(operator, 1);
  await cluster.restartBroker(1);
  await cluster.sim.runFor(45_000);
  await sendToLeader(operator, 'e');
  await cluster.sim.runFor(1_000);
  setEpochs(operator, 3, [0, 0, ...epochsOf(operator, 1).slice(4)]);
  return operator;
}

const clusters = [1, 2].flatMap((minIsr) => [
  { minIsr, replicas: [1, 3], absent: [], withinMs: 5_000 },
  { minIsr, replicas: [1, 2, 3], absent: [], withinMs: 5_000 },
  { minIsr, replicas: [1, 2, 3], absent: [2], withinMs: 35_000 },
]);

test.each(clusters)(
  'a follower whose last epoch begins too early rejoins: replicas $replicas, absent $absent, min.insync.replicas=$minIsr',
  async ({ minIsr, replicas, absent, withinMs }) => {
    const operator = await withEarlyEpoch(replicas, minIsr);
    const { cluster } = operator;
    for (const id of absent) await stop(operator, id);
    await cluster.restartBroker(3);
    await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(3), withinMs);
    await operator.send('t', 'f');
    expect(quarantining(operator)).toEqual([3]);
    expect(epochsOf(operator, 3)).toEqual(epochsOf(operator, 1));
    expect(await operator.read('t')).toEqual(values);
  },
);

test('such a follower rejoins if the leader has deleted exactly the records that could be compared', async () => {
  const operator = await withEarlyEpoch([1, 3]);
  const { cluster } = operator;
  await operator.admin((admin) => admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 3 }]).orThrow());
  await cluster.restartBroker(3);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(3), 5_000);
  await operator.send('t', 'f');
  expect(epochsOf(operator, 3, segment.replace('0.log', '3.log'))).toEqual(epochsOf(operator, 1).slice(3));
});

test('a follower forgets an epoch without records that begins too early, and keeps its log', async () => {
  const operator = await withEarlyEpoch([1, 3]);
  const { cluster } = operator;
  setEpochs(operator, 3, [0, 0, 0]);
  acceptEpochs(cluster.node('b3').disk, '/data/t-0', { [epochsOf(operator, 1)[4] as number]: 3 });
  await cluster.restartBroker(3);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(3), 5_000);
  expect(quarantining(operator)).toEqual([]);
  expect(epochsOf(operator, 3)).toEqual(epochsOf(operator, 1));
});

// The log is elected and then outvoted.
test.each([[[1]], [[1, 1]]])(
  'a log whose last epoch begins too late, with the batches %j, is replaced',
  async (late) => {
    const operator = await started([1, 2, 3]);
    const { cluster } = operator;
    await stop(operator, 1);
    await cluster.restartBroker(1);
    await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === 3);
    await operator.send('t', 'd');
    for (const id of [1, 3]) cluster.crashBroker(id);
    for (const _ of [0, ...late]) await sendToLeader(operator, 'uncommitted');
    await cluster.sim.runFor(100);
    cluster.losePowerOfAll();
    expect(epochsOf(operator, 2)).toEqual([0, 0, 0, 1, 1, ...late]);
    setEpochs(operator, 2, [0, 0, 0, 0, 0, ...late]);
    await cluster.restartAll();
    await cluster.sim.runFor(15_000);
    expect(quarantining(operator)).toEqual([2]);
    expect(cluster.isrOf('t', 0)).toHaveLength(3);
    await operator.send('t', 'e');
    expect(await operator.read('t')).toEqual(values.slice(0, 5));
  },
);

test.each([
  { replicas: [1, 2, 3], minIsr: 1 },
  { replicas: [1, 2], minIsr: 1 },
  { replicas: [1, 2], minIsr: 2 },
])('a leader with wrong epochs that cannot be replaced gets its followers back: %j', async ({ replicas, minIsr }) => {
  const operator = await started(replicas, minIsr);
  const { cluster } = operator;
  const followers = replicas.slice(1);
  await stop(operator, 1);
  await cluster.restartBroker(1);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === replicas.length);
  await operator.send('t', 'd');
  for (const id of followers) cluster.crashBroker(id);
  await cluster.sim.runUntil(() => cluster.leaderOf('t', 0) === 1);
  for (const value of ['e', 'f', 'g']) await sendToLeader(operator, value);
  await stop(operator, 1);
  setEpochs(operator, 1, [0, 0, 0, 0, 0, 1, 1]);
  for (const id of replicas) {
    await cluster.restartBroker(id);
    await cluster.sim.runFor(1_000);
  }
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === replicas.length, 70_000);
  expect(quarantining(operator)).toEqual(followers);
  expect(await operator.read('t')).toEqual([...values, 'g']);
});

test.each(['a wrong epoch', 'no state'])('many logs with %s rejoin beside a slow peer', async (damage) => {
  const operator = await Operator.start(1, { 'log.journal.bytes': 0, 'min.insync.replicas': 2 }, 1);
  const { cluster, client } = operator;
  const partitions = [...Array(60).keys()];
  const isWhole = () => partitions.every((partition) => cluster.isrOf('t', partition).length === 3);
  const producer = client.producer();
  const send = (value: string) =>
    cluster.sim.complete(Promise.all(partitions.map((partition) => producer.send({ topic: 't', partition, value }))));
  await operator.create(
    't',
    partitions.map(() => [1, 2, 3]),
  );
  await send('a');
  await send('b');
  await stop(operator, 1);
  await cluster.restartBroker(1);
  await cluster.sim.runUntil(isWhole);
  await stop(operator, 3);
  await send('c');
  const { disk } = cluster.node('b3');
  for (const directory of partitions.map((partition) => `/data/t-${partition}`)) {
    disk.restore(withBit(disk.image(), segment.replace('/data/t-0', directory), 'epoch', 0));
    if (damage === 'no state') disk.loseFile(`${directory}/log-state`);
  }
  cluster.sim.network.setDelay('b3', 'b1', { minMs: 200, meanMs: 300 });
  cluster.restartLater(3);
  await cluster.sim.runFor(1_000);
  await send('d');
  await cluster.sim.runUntil(isWhole, 45_000);
  for (const path of partitions.map((partition) => segment.replace('t-0', `t-${partition}`)))
    expect(epochsOf(operator, 3, path)).toEqual(epochsOf(operator, 1, path));
  expect(await operator.read('t', 59)).toEqual(values.slice(0, 4));
});

test('a follower rejoins if compaction has changed the batch with the wrong epoch', async () => {
  const operator = await Operator.start(1, { 'log.journal.bytes': 0, 'min.insync.replicas': 2 }, 1);
  const { cluster, client } = operator;
  await operator.create('t', [[1, 3]], { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1000' });
  const send = async (acks: 1 | 'all', ...keys: string[]) => {
    const producer = client.producer({ acks, 'enable.idempotence': false, 'linger.ms': 5 });
    await cluster.sim.complete(Promise.all(keys.map((key) => producer.send({ topic: 't', key, value: key }))));
  };
  await send('all', 'a');
  await send('all', 'b', 'b');
  await cluster.sim.runFor(120_000);
  const stored = [...batchesOf(cluster.node('b3').disk.contentOf(segment))];
  expect(stored.map(({ header }) => header.recordsCount)).toEqual([1, 1]);
  cluster.crashBroker(3);
  await cluster.sim.runFor(15_000);
  await send(1, 'd');
  await stop(operator, 1);
  await cluster.restartBroker(1);
  await cluster.sim.runFor(45_000);
  await send(1, 'e');
  setEpochs(operator, 3, [0, 2]);
  await cluster.restartBroker(3);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(3), 5_000);
  expect(quarantining(operator)).toEqual([3]);
  expect(await operator.read('t')).toEqual(['a', 'b', 'd', 'e']);
});

test.each(testSeeds([1, 2, 103, 126, 231, 263]))(
  'a cluster survives an epoch that the partition has reached in the wrong batches of one replica (seed %i)',
  async (seed) => {
    const random = new SeededRandom(`${seed}`);
    const replicas = random.chance(0.5) ? [1, 3] : [1, 2, 3];
    const operator = await started(replicas);
    const { cluster } = operator;
    const victim = replicas[random.nextInt(replicas.length)] ?? 1;
    const acknowledged = values.slice(0, 3);
    const play = async (running: readonly number[]) => {
      for (let steps = 1 + random.nextInt(5); steps > 0; steps--) {
        const leader = cluster.leaderOf('t', 0) ?? expect.unreachable();
        if (random.chance(0.4)) {
          await stop(operator, leader);
          await cluster.restartBroker(leader);
          await cluster.sim.runFor(35_000);
        } else if (running.length < 2) await sendToLeader(operator, 'uncommitted');
        else await operator.send('t', `${acknowledged.push(`${acknowledged.length + 1}`)}`);
      }
    };
    await play(replicas);
    cluster.crashBroker(victim);
    await cluster.sim.runFor(15_000);
    const others = replicas.filter((id) => id !== victim);
    await play(others);
    const epochs = epochsOf(operator, victim);
    const wrong = random.nextInt(2 + (cluster.logOf(others[0] ?? 1, 't')?.latestEpoch ?? 0));
    setEpochs(operator, victim, epochs.fill(wrong, -1 - random.nextInt(2)));
    if (random.chance(0.5)) await cluster.restartBroker(victim);
    else {
      cluster.losePowerOfAll();
      await cluster.restartAll();
    }
    await cluster.sim.runFor(10_000);
    expect(cluster.isrOf('t', 0)).toHaveLength(replicas.length);
    await operator.send('t', 'last');
    const read = (await operator.read('t')).filter((value) => value !== 'uncommitted');
    expect(read).toEqual([...acknowledged, 'last']);
    expect(cluster.failures).toEqual([]);
  },
);
