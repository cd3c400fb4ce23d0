import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { cluster, start, topic } from '../kafka-wire/wire-world.ts';

const cases = (['naru', 'kafka'] as const).flatMap((protocol) =>
  (['scram-sha-512', 'plain'] as const).map((mechanism) => ({ protocol, mechanism })),
);

test.each(cases)('a deleted user reads no later record over $protocol with $mechanism', async (options) => {
  await start({
    listeners: 'PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9093',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
  });
  const { sim } = cluster;
  const { runtime } = cluster.client;
  const operator = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false });
  const alter = (user: string, credential: { password?: string }) =>
    sim.complete(operator.admin().alterUserScramCredentials([{ user, mechanism: 'SCRAM-SHA-512', ...credential }]));
  const read = async (username: string) => {
    await alter(username, { password: 'secret' });
    const sasl = { mechanism: options.mechanism, username, password: 'secret' };
    const client = new Client({
      bootstrapServers: 'b1:9093',
      protocol: options.protocol,
      sasl,
      runtime,
      logger: false,
    });
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    const seen = { count: 0 };
    void (async () => {
      for await (const _ of consumer) seen.count++;
    })();
    return seen;
  };
  const producer = operator.producer();
  const write = async (): Promise<void> => {
    await sim.complete(producer.send({ topic, partition: 0, value: 'a' }));
    await sim.runFor(3_000);
  };
  const [deleted, changed] = [await read('ann'), await read('bob')];
  await write();
  expect([deleted.count, changed.count]).toEqual([1, 1]);

  await alter('bob', { password: 'another' });
  await alter('ann', {});
  await write();
  expect([deleted.count, changed.count]).toEqual([1, 2]);

  await alter('ann', { password: 'secret' });
  await sim.runUntil(() => deleted.count === 2);
});
