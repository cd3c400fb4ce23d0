import { AsyncLocalStorage } from 'node:async_hooks';
import { inspect } from 'node:util';
import { Client, type SendOptions } from '@naru/client';
import { startCluster } from '@naru/testing';
import { commonOptions, type Values } from './admin-cases.ts';

const record = { topic: 'orders', value: 'x' };

/** A program may pass one object of options to all calls. */
const values: Values<keyof SendOptions | 'delay'> = {
  ...commonOptions,
  timeoutMs: [600_000, 2 ** 31, Infinity, undefined, null, 1, 0, -1, Number.NaN, '5000', '', 5_000n, false, {}],
  delay: [60_000],
};
const objects = Object.entries(values).flatMap(([name, list]) => list.map((value) => ({ [name]: value })));

/** Observes the result of `send` with usual and odd options, and the context of its callbacks. */
export default async function observe(): Promise<object> {
  await using cluster = await startCluster({ brokers: 1 });
  await using owner = new Client({ bootstrapServers: cluster.bootstrapServers });
  const admin = owner.admin();
  await admin.createTopics([{ name: record.topic, partitions: 1 }]).orThrow();
  const end = async (): Promise<bigint> => (await admin.fetchTopicOffsets(record.topic))[0]!.high;
  const observed: Record<string, unknown> = {};
  for (const protocol of ['naru', 'kafka'] as const) {
    await using client = new Client({ bootstrapServers: cluster.bootstrapServers, protocol, logger: false });
    const storage = new AsyncLocalStorage<string>();
    // The timer of a short timeout always precedes that of the batch.
    const producer = client.producer({ lingerMs: 20 });
    const storeOfCallback = (): Promise<unknown> =>
      new Promise((resolve) => producer.send(record, () => resolve(storage.getStore())));
    const stores = await Promise.all(['first', 'second'].map((store) => storage.run(store, storeOfCallback)));
    observed[`${protocol}: the stores of two callbacks`] = stores;

    // `records.map(send)` passes an index.
    for (const options of [...objects, null, 0, 1, 'all', []]) {
      const before = await end();
      const outcome = await producer.send(record, options as SendOptions).then(
        () => 'succeeds',
        ({ name }) => name,
      );
      await producer.flush();
      observed[`${protocol}: ${inspect(options)}`] = `${outcome}, ${(await end()) - before} written`;
    }
  }
  return observed;
}
