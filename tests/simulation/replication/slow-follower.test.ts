import { expect, test } from 'vitest';
import { Operator } from '../coordinators/operator.ts';

test('writes are acknowledged although their retries overload the only follower', async () => {
  const brokerConfig = { 'min.insync.replicas': 2, 'replica.lag.time.max.ms': 1_000, 'replica.fetch.max.bytes': 1_000 };
  const operator = await Operator.start(1, brokerConfig, 1);
  const { sim } = operator.cluster;
  await operator.create('t', [[1, 2]]);
  sim.network.setDelay('b1', 'b2', { minMs: 30, meanMs: 31 });
  let ackedCount = 0;
  for (let writers = 0; writers < 50; writers++) {
    const producer = operator.client.producer({ 'enable.idempotence': false });
    const write = (): void => {
      producer
        .send({ topic: 't', value: Buffer.alloc(3_000) })
        .then(() => ackedCount++)
        .then(write, write);
    };
    write();
  }
  await sim.runFor(20_000);
  const before = ackedCount;
  await sim.runFor(20_000);
  expect(ackedCount - before).toBeGreaterThan(20);
});
