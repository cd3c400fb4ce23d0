import { apis, formatPlain } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { call, cluster, start, topic } from './wire-world.ts';

const sessionMs = 10_000;

test('requests that were sent in time are served although the session expires while they wait', async () => {
  await start({
    listeners: 'PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9093',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
    'connections.max.reauth.ms': sessionMs,
  });
  const { sim, client } = cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, { host: 'b1', port: 9093 }));
  await call(apis.saslHandshake, 1, { mechanism: 'PLAIN' }, peer);
  await call(apis.saslAuthenticate, 2, { authBytes: formatPlain({ user: 'alice', password: 'secret' }) }, peer);
  await sim.runFor(sessionMs - 1_000);
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
  const sent = [peer.send(apis.fetch, 11, { maxWaitMs: 3_000, minBytes: 1, topics })];
  while (sent.length < 3) {
    await sim.runFor(100);
    sent.push(peer.send(apis.metadata, 9, { topics: [] }));
  }
  await sim.runFor(5_000);
  expect([peer.isClosed, peer.answered.slice(-3)]).toEqual([false, sent]);
  await expect(call(apis.metadata, 9, { topics: [] }, peer)).rejects.toThrow('the connection was closed');
});
