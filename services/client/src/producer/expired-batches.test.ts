import { expect, test } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

test('C2: a batch that expires in flight still counts for the offsets of the later batches of its request', async () => {
  const cluster = await ScriptedCluster.start(1);
  cluster.addTopic('t', 1);
  const producer = cluster
    .client()
    .producer({ batchSize: 0, lingerMs: 0, deliveryTimeoutMs: 1_000, maxInFlightRequestsPerConnection: 1 });
  cluster.onProduce = () => ({ kind: 'append', delayMs: 700 });
  // A real broker lists the offsets of the later batches only if they are duplicates.
  const log = cluster.log('t', 0);
  const append = log.appendOnce.bind(log);
  log.appendOnce = (records) => ({ errorCode: 0, batchBaseOffsets: append(records).batchBaseOffsets.slice(0, 1) });
  const results = [];
  // The second and third records wait for the response to the first, and then share a request.
  for (const pauseMs of [100, 500, 0]) {
    results.push(
      producer.send({ topic: 't', value: 'v' }).then(
        ({ offset }) => offset,
        ({ outcome }) => outcome,
      ),
    );
    await cluster.simulation.runFor(pauseMs);
  }
  expect(await cluster.run(Promise.all(results))).toEqual([0n, 'indefinite', 2n]);
  expect(cluster.produced).toHaveLength(2);
});
