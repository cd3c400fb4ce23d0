// Behind some proxies, the ids in the metadata differ from those with which the brokers identify themselves.
import { brokerMethods, identityMethods, type NodeIdentity } from '@naru/rpc';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SimulatedChannel } from '../../../packages/rpc/src/simulated/simulated-channel.ts';
import { KafkaChannel } from '../../../services/client/src/kafka/channel.ts';
import { KafkaConnection } from '../../../services/client/src/kafka/connection.ts';
import { sdkProtocols } from '../sdk/sdk-stage.ts';
import { AddressStage, brokerNames, readFromAll, sendToAll } from './stage.ts';

const withNode = (change: (id: number) => number) => (ids: NodeIdentity) => ({
  ...ids,
  nodeId: ids.nodeId && change(ids.nodeId),
});
const proxies: Record<string, (ids: NodeIdentity) => NodeIdentity> = {
  'renames the cluster': (ids) => ({ ...ids, clusterId: ids.clusterId && 'virtual' }),
  'renumbers the brokers': withNode((id) => id + 100),
  'passes all handshakes to one broker': withNode(() => 1),
};

describe.each(sdkProtocols)('with the protocol %s', (protocol) => {
  test.each(Object.entries(proxies))('clients work behind a proxy that %s', async (_, change) => {
    const stage = new AddressStage({ protocol, hasSasl: true });
    const { sim } = stage;
    const site = await stage.start();
    changeHandshakes(change);
    const client = stage.client();
    const producer = client.producer({ retries: 0 });
    await sim.complete(sendToAll(producer), 300);
    await sim.complete(
      client
        .admin()
        .createTopics([{ name: 'u' }])
        .settled(),
      500,
    );
    await sim.complete(sendToAll(client.producer({ acks: 0 })), 4_000);
    const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
    consumer.subscribe(['t']);
    await sim.complete(readFromAll(consumer), 2_000);
    sim.network.resetConnections('client');
    sim.network.dns.loss = 1;
    await sim.runFor(10);
    await sim.complete(sendToAll(producer), 1_000);
    expect(site.ends()).toEqual([3, 3, 3]);
    expect(stage.warnings.filter((text) => text.includes('assuming a proxy'))).toHaveLength(1);
  });

  test('a running client accepts a new proxy, and still refuses another cluster', async () => {
    const stage = new AddressStage({ protocol });
    const { sim } = stage;
    const [own, other] = [await stage.start(), await stage.start('x')];
    const producer = stage.client().producer();
    await sim.complete(sendToAll(producer));
    changeHandshakes(withNode((id) => id + 100));
    sim.network.resetConnections('client');
    await sim.complete(sendToAll(producer), 12_000);
    stage.point(brokerNames, (name) => `x${name}`);
    sim.at(3_000, () => sim.network.dns.aliases.clear());
    await sim.complete(sendToAll(producer), 5_000);
    expect([...own.ends(), ...other.ends()]).toEqual([3, 3, 3, 0, 0, 0]);
  });

  test('a gateway that serves only the bootstrap may have its own cluster id', async () => {
    const stage = new AddressStage({ protocol });
    const site = await stage.start();
    stage.point(['gateway'], () => 'b1');
    for (const { prototype } of [SimulatedChannel, KafkaChannel, KafkaConnection]) {
      intercept(prototype, 'call', async ({ host }, call, method, ...rest) => {
        const response = await call(method, ...rest);
        const isMetadata = method === brokerMethods.metadata || (method as { name?: string }).name === 'Metadata';
        return host === 'gateway' && isMetadata ? { ...response, clusterId: 'virtual' } : response;
      });
    }
    await stage.sim.complete(sendToAll(stage.client({ bootstrapServers: 'gateway:9092' }).producer()), 2_000);
    expect(site.ends()).toEqual([1, 1, 1]);
  });
});

/** Has the same effect as a proxy that makes the opposite change in all other messages. */
function changeHandshakes(change: (ids: NodeIdentity) => NodeIdentity): void {
  intercept(SimulatedChannel.prototype, 'call', ({ port }, call, method, request, options) =>
    call(
      method,
      method === identityMethods.verify && port === 9092 ? change(request as NodeIdentity) : request,
      options,
    ),
  );
  for (const name of ['negotiate', 'verify']) {
    intercept(KafkaConnection.prototype, name, (_, call, ids) =>
      call((ids as NodeIdentity | undefined)?.nodeId === undefined ? ids : change(ids as NodeIdentity)),
    );
  }
}

type Call = (...parameters: unknown[]) => Promise<object>;

function intercept(
  prototype: object,
  name: string,
  around: (remote: KafkaChannel['remote'], call: Call, ...parameters: unknown[]) => Promise<object>,
): void {
  const methods = prototype as Record<string, Call>;
  const original = methods[name] as Call;
  const spy = vi.spyOn(methods, name).mockImplementation(function (this: KafkaChannel, ...parameters) {
    return around(this.remote, original.bind(this), ...parameters);
  });
  onTestFinished(() => spy.mockRestore());
}
