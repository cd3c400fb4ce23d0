// The application blocks its event loop, while the brokers are healthy.
import { Client } from '@naru/client';
import { silentLogger } from '@naru/observability';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { BrokerConnections } from '../../../services/client/src/cluster/broker-connections.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols } from './sdk-stage.ts';

const brokerConfig = {
  'default.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

describe.each(sdkProtocols)('with the protocol %s', (protocol) => {
  test.each([
    { stallMs: 400, count: 20 },
    { stallMs: 6_000, count: 5 },
  ])('stalls cause no question, no warning and no failure: %o', async ({ stallMs, count }) => {
    const { sim } = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
    const node = sim.addNode('app');
    const logger = { ...silentLogger, warn: vi.fn() };
    const { runtime } = node;
    const client = new Client({ bootstrapServers: 'b1:9092', protocol, runtime, logger, requestTimeoutMs: 5_000 });
    const [admin, producer] = [client.admin(), client.producer({ retries: 0, lingerMs: 0 })];
    await sim.complete(admin.createTopics([{ name: 't' }, { name: 'idle' }]).settled());
    const consumer = client.consumer({ groupId: 'g' });
    consumer.subscribe(['idle']);
    void consumer.run({}, async () => {});
    client.worker({ groupId: 'w', topics: ['t'] }, async () => {});
    const work = (): Promise<unknown> =>
      Promise.all([
        producer.send({ topic: 't', value: 'v' }),
        consumer.committed([{ topic: 'idle', partition: 0 }]),
        admin.describeConfigs([{ type: 'topic', name: 't' }]).settled(),
      ]);
    await sim.complete(work());
    await sim.runFor(10_000);
    const questions = vi.spyOn(BrokerConnections.prototype, 'askAny');
    onTestFinished(() => questions.mockRestore());
    const random = new SeededRandom('stalls');
    for (let index = 0; index < count; index++) {
      // Node.js writes the last requests only after the stall, and runs its timers before it reads any response.
      sim.network.clog('app', 'b1', stallMs + 5);
      const done = work();
      await sim.runFor(2);
      node.pause();
      await sim.runFor(stallMs);
      node.resume();
      await sim.complete(done, 100);
      await sim.runFor(500 + random.nextInt(2_000));
    }
    expect(questions.mock.calls.map(([{ path }]) => path)).toEqual([]);
    expect(logger.warn.mock.calls).toEqual([]);
  });
});
