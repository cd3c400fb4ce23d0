// The cluster's users at a worker that is not the leader, and with OAuth tokens instead of passwords.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePort } from '../../harness/ports.ts';
import { startSharedCluster } from '../../harness/shared-cluster.ts';
import { TokenServer } from '../../processes/token-server.ts';
import { record, startRegistry } from '../../schema-registry/harness.ts';
import { WorkerProcess } from '../harness/worker-process.ts';
import { distributed, patiently, slow } from './counting.ts';

async function send(authorization: string, method: string, url: string, body?: object) {
  const headers = { authorization, 'content-type': 'application/json' };
  const response = await fetch(url, { method, headers, body: body ? JSON.stringify(body) : null });
  return { status: response.status, text: await response.text() };
}

it('applies the ACLs of a token at the registry, and to changes that a worker forwards', slow, async () => {
  await using stack = new AsyncDisposableStack();
  const issuer = stack.adopt(await TokenServer.start(), (server) => server.close());
  const authority = join(stack.use(mkdtempDisposableSync(join(tmpdir(), 'naru-issuer-'))).path, 'issuer.pem');
  writeFileSync(authority, issuer.authority);
  const loginModule = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';
  const brokerSettings = {
    'listener.name.sasl_ssl.sasl.enabled.mechanisms': 'SCRAM-SHA-512,OAUTHBEARER',
    'listener.name.sasl_ssl.oauthbearer.sasl.jaas.config': `${loginModule} required ssl.truststore.location="${authority}";`,
    'sasl.oauthbearer.jwks.endpoint.url': `${issuer.url}/keys`,
    'sasl.oauthbearer.expected.issuer': issuer.issuer.name,
    'sasl.oauthbearer.expected.audience': issuer.issuer.audience,
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  };
  await using cluster = await startSharedCluster({ brokers: 1, brokerSettings });
  const theCluster = { type: 'cluster', name: 'kafka-cluster' } as const;
  await cluster.addUser('operator', ['describe-configs', theCluster], ['alter', theCluster]);
  await cluster.addUser('shop', ['all', { type: 'topic', name: 'shop.', patternType: 'prefixed' }]);
  const bearer = async (user: string, claims = {}) => `Bearer ${await issuer.token(user, claims)}`;
  const [shop, operator] = [await bearer('shop'), await bearer('operator')];
  const foreign = await bearer('operator', { aud: 'another service' });
  const settings = (prefix: string) => ({
    'rest.cluster.users.enable': 'true',
    [`${prefix}security.protocol`]: 'SASL_SSL',
    [`${prefix}ssl.truststore.location`]: join(cluster.dataDirectory, 'security/ca.pem'),
    [`${prefix}sasl.mechanism`]: 'SCRAM-SHA-512',
    [`${prefix}sasl.jaas.config`]: `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${cluster.passwordOf('admin')}";`,
  });

  await using registry = await startRegistry(cluster.bootstrapServers, settings('kafkastore.'));
  const register = async (authorization: string, topic: string) =>
    (await send(authorization, 'POST', `${registry.url}/subjects/${topic}-value/versions`, record('Event'))).status;
  await expect.poll(() => register(shop, 'shop.events'), patiently).toBe(200);
  expect([await register(shop, 'payroll.events'), await register(foreign, 'shop.events')]).toEqual([403, 401]);

  await using leader = new WorkerProcess(await freePort());
  await using follower = new WorkerProcess(await freePort());
  for (const worker of [leader, follower])
    await worker.launch(
      cluster.bootstrapServers,
      distributed({ ...settings(''), 'rest.bearer.token': 'unrestricted' }),
    );
  const url = `${follower.url}/connectors/sink/config`;
  const sink = {
    'connector.class': 'HttpSink',
    topics: 'shop.events',
    'http.url': `${leader.url}/health`,
    'http.user': 'shop',
    'http.password': 'tiger-4711',
  };
  expect((await send(operator, 'PUT', `${url}?forward=false`, sink)).status).toBe(409);
  expect((await send(shop, 'PUT', url, sink)).status).toBe(403);
  expect((await send(foreign, 'PUT', url, sink)).status).toBe(401);
  const created = await send(operator, 'PUT', url, sink);
  expect(created).toMatchObject({ status: 201, text: expect.not.stringContaining('tiger') });
  const edited = { ...JSON.parse(created.text).config, 'http.user': 'other' };
  expect((await send(cluster.basic('operator'), 'PUT', url, edited)).status).toBe(200);
  await expect
    .poll(async () => JSON.parse((await send('Bearer unrestricted', 'GET', url)).text), patiently)
    .toMatchObject({ ...sink, 'http.user': 'other' });
  expect(leader.output).toContain('User:operator');
});
