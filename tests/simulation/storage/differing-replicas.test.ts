// Row 99: a log that is well-formed, but differs from the other replicas.

import { batchesOf, batchLayout, computeBatchCrc } from '@naru/record';
import { expect, test, vi } from 'vitest';
import { PeerChannels } from '../../../services/broker/src/replication/peer-channels.ts';
import { ReplicaComparison } from '../../../services/broker/src/replication/removal/replica-comparison.ts';
import { Operator } from '../coordinators/operator.ts';
import { changeState } from './stored-state.ts';

const segment = '/data/t-0/00000000000000000000.log';
const values = ['first', 'right', 'third'];
const scrubbing = { 'log.scrub.interval.ms': 2_000 };

async function started(replicas: number[], settings = {}): Promise<Operator> {
  const operator = await Operator.start(1, { 'log.journal.bytes': 0, ...settings }, 1);
  await operator.create('t', [replicas]);
  for (const value of values) await operator.send('t', value);
  return operator;
}

/** Changes the second record, and gives its batch a correct CRC. */
function forge({ cluster }: Operator, id: number): void {
  const { disk } = cluster.node(`b${id}`);
  const before = Buffer.from(disk.contentOf(segment));
  const after = Buffer.from(before);
  after.write('wrong', after.indexOf('right'));
  for (const { position, bytes } of batchesOf(after))
    after.writeUInt32BE(computeBatchCrc(bytes, 0, bytes.length) >>> 0, position + batchLayout.crc);
  for (let bit = 0; bit < 8 * after.length; bit++)
    if ((before.readUInt8(bit >> 3) ^ after.readUInt8(bit >> 3)) & (1 << (bit & 7))) disk.flipBit(segment, bit);
}

function isRight({ cluster }: Operator, id: number): boolean {
  return Buffer.from(cluster.node(`b${id}`).disk.contentOf(segment)).includes('right');
}

function quarantining({ cluster }: Operator): number[] {
  return cluster.brokerIds.filter((id) => [...cluster.node(`b${id}`).disk.files().keys()].join().includes('-stray'));
}

/** Restarts a broker with a forged log, and waits until it is in the ISR. */
async function rejoin(operator: Operator, id: number): Promise<void> {
  const { cluster } = operator;
  await cluster.sim.complete(cluster.closeBroker(id));
  cluster.crashBroker(id);
  forge(operator, id);
  // The sum of the CRCs would expose the batch without another replica.
  changeState(cluster.node(`b${id}`).disk, '/data/t-0', ({ segments }) => {
    Reflect.deleteProperty(segments[0]?.extent ?? {}, 'crcSum');
  });
  await cluster.restartBroker(id);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(id));
}

test.each([1, 2])('scrubbing replaces the log of broker %i, which the other two outvote', async (id) => {
  const operator = await started([1, 2, 3], scrubbing);
  forge(operator, id);
  await operator.cluster.sim.runFor(6_000);
  expect(quarantining(operator)).toEqual([id]);
  expect([1, 2, 3].filter((each) => isRight(operator, each))).toEqual([1, 2, 3]);
  expect(operator.cluster.isrOf('t', 0)).toHaveLength(3);
});

test('two replicas report their difference and keep serving, until the third one decides', async () => {
  const operator = await started([1, 2, 3], scrubbing);
  const { cluster } = operator;
  await cluster.sim.complete(cluster.closeBroker(3));
  cluster.crashBroker(3);
  forge(operator, 1);
  expect(await cluster.untilCondition(2, 'replicas-differ')).toMatch('t-0 differs from the log of broker 1');
  await operator.send('t', 'fourth');
  expect(quarantining(operator)).toEqual([]);
  await cluster.restartBroker(3);
  await cluster.sim.runFor(10_000);
  expect(quarantining(operator)).toEqual([1]);
  expect(await operator.read('t')).toEqual([...values, 'fourth']);
  expect(cluster.brokers.flatMap(({ conditions }) => conditions)).toEqual([]);
});

test.each([[[1, 2, 3]], [[1, 2]]])('a restarted follower of %j is repaired before it rejoins', async (replicas) => {
  const operator = await started(replicas);
  await rejoin(operator, 2);
  expect(isRight(operator, 2)).toBe(true);
  expect(operator.cluster.sim.nowMs).toBeLessThan(15_000);
});

test('the wait of a restarted follower for a third replica ends', async () => {
  const operator = await started([1, 2, 3]);
  await operator.cluster.sim.complete(operator.cluster.closeBroker(3));
  await rejoin(operator, 2);
  expect(isRight(operator, 2)).toBe(true);
  expect(operator.cluster.sim.nowMs).toBeGreaterThan(30_000);
});

test('a wrong log that wins the election after a power failure is replaced', async () => {
  const operator = await started([1, 2, 3]);
  operator.cluster.losePowerOfAll();
  forge(operator, 1);
  await operator.cluster.restartAll();
  await operator.cluster.sim.runFor(15_000);
  expect(quarantining(operator)).toEqual([1]);
  expect(await operator.read('t')).toEqual(values);
});

test('a pass compares all records with messages of less than 0.01 % of their size', async () => {
  const operator = await Operator.start(1, {}, 1);
  await operator.create('t', [[1, 2, 3]], { 'segment.bytes': '1048576' });
  for (let i = 0; i < 12; i++) await operator.send('t', 'x'.repeat(500_000));
  using spy = vi.spyOn(PeerChannels.prototype, 'call');
  await operator.cluster.sim.runFor(70_000);
  let [bytes, records] = [0, 0];
  for (const [i, [, method, request]] of spy.mock.calls.entries()) {
    if (!method.path.endsWith('DescribeRange')) continue;
    const response = method.response.encode(spy.mock.settledResults[i]?.value);
    bytes += Buffer.concat([...method.request.encode(request), ...response]).length;
    const { offset, endOffset } = request as { offset: number; endOffset: number };
    records += endOffset - offset;
  }
  expect(records).toBe(3 * 12);
  expect(bytes).toBeLessThan((12 * 500_000) / 10_000);
});

test('a restarted follower compares only the last of many small segments', async () => {
  const operator = await started([1, 2, 3], { 'log.roll.ms': 1 });
  const { cluster } = operator;
  for (let i = values.length; i < 40; i++) {
    await cluster.sim.runFor(5);
    await operator.send('t', `${i}`);
  }
  await cluster.sim.complete(cluster.closeBroker(2));
  cluster.crashBroker(2);
  using describe = vi.spyOn(ReplicaComparison.prototype, 'describe');
  await cluster.restartBroker(2);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(2));
  expect(describe).toHaveBeenCalledWith(expect.objectContaining({ offset: 24, endOffset: 40 }), true);
});
