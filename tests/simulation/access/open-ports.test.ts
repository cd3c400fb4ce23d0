import { createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { coordinatorStatus } from '@naru/coordinator-client';
import { encryptedRuntime, NetworkError, sleep } from '@naru/runtime';
import { CertificateAuthority, renewalIntervalMs } from '@naru/runtime/certificates';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test, vi } from 'vitest';
import { listenerTlsSettings } from '../../../services/broker/src/config/tls-config.ts';
import { securityProtocols, usesTls } from '../../../services/broker/src/metadata/endpoint.ts';

const authority = new CertificateAuthority('Simulation');

function tlsOf(name: string): object {
  const validity = { fromMs: 0, untilMs: Date.UTC(2099, 0) };
  const { certificate, key } = authority.issue({ subject: [['CN', name]], names: [name], ...validity });
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.certificate.chain': certificate,
    'ssl.keystore.key': key,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': authority.certificate,
    'broker.principals': 'User:CN=b{id}',
  };
}

const coordinator = {
  'node.id': 1,
  'data.dir': '/coordinator',
  'listen.host': 'c1',
  'security.protocol': 'SSL',
  'coordinator.principals': 'User:CN=c{id}',
  ...tlsOf('c1'),
};
const broker = {
  'broker.id': 1,
  'log.dirs': '/data',
  listeners: 'USERS://b1:9092,BROKERS://b1:9093,OTHER://b1:9094',
  'inter.broker.listener.name': 'BROKERS',
  'listener.name.brokers.ssl.client.auth': 'required',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'coordinator.connect': 'c1:2181',
  'coordinator.security.protocol': 'SSL',
  ...tlsOf('b1'),
};
const trusted = { 'network.trusted': true };

function withListener(protocol: string, clientAuth?: string): Record<string, unknown> {
  return {
    ...broker,
    'listener.security.protocol.map': `USERS:SASL_SSL,BROKERS:SSL,OTHER:${protocol}`,
    ...(clientAuth && { 'listener.name.other.ssl.client.auth': clientAuth }),
  };
}

async function startCluster(ofBroker: Record<string, unknown>, ofCoordinator: Record<string, unknown> = coordinator) {
  const sim = createSimulation({ seed: 1 });
  const config = parseBrokerConfig(ofBroker);
  await sim.complete(createCoordinator(sim.addNode('c1').runtime, parseCoordinatorConfig(ofCoordinator)));
  const running = await sim.complete(createBroker(sim.addNode('b1').runtime, config));
  const { runtime } = sim.addNode('stranger');
  const anonymous = { authorities: authority.certificate };
  const runtimes = [runtime, encryptedRuntime(runtime, () => anonymous)];
  const succeeds = (call: Promise<unknown>) => sim.complete(call.then(() => true).catch(() => false));
  /** The ports that respond to a client without credentials. */
  const openPorts = async (): Promise<string[]> => {
    const open = new Set<string>();
    for (const each of runtimes) {
      if (await succeeds(coordinatorStatus(each, 'c1:2181'))) open.add('coordinator');
      for (const { listener, address } of config.listening.bound) {
        for (const protocol of ['naru', 'kafka'] as const) {
          const client = new Client({ bootstrapServers: `b1:${address.port}`, protocol, runtime: each, logger: false });
          if (await succeeds(client.admin({ defaultApiTimeoutMs: 500, requestTimeoutMs: 500 }).describeCluster()))
            open.add(listener);
          await sim.complete(client.close({ timeoutMs: 0 }));
        }
      }
    }
    return [...open];
  };
  return { sim, running, openPorts };
}

const listeners = securityProtocols.flatMap((protocol) =>
  (usesTls(protocol) ? listenerTlsSettings['ssl.client.auth'].oneOf : [undefined]).map((auth) => ({ protocol, auth })),
);

test.each(listeners)('a listener with $protocol and $auth is refused exactly if it admits a stranger', async (one) => {
  const settings = withListener(one.protocol, one.auth);
  const { openPorts } = await startCluster({ ...settings, ...trusted });
  const open = await openPorts();
  expect(open).toEqual(one.protocol.startsWith('SASL') || one.auth === 'required' ? [] : ['OTHER']);
  if (open.length === 0) expect(() => parseBrokerConfig(settings)).not.toThrow();
  else expect(() => parseBrokerConfig(settings)).toThrow(/^listener OTHER admits .*network.trusted/);
});

test('a coordinator that also accepts plaintext needs a trusted network, which suffices for its brokers', async () => {
  const changing = { ...coordinator, 'port.unification': true };
  expect(() => parseCoordinatorConfig(changing)).toThrow(/port.unification admits .*network.trusted/);
  const { openPorts } = await startCluster(withListener('SASL_SSL'), { ...changing, ...trusted });
  expect(await openPorts()).toEqual(['coordinator']);
});

test.each([
  [{}, []],
  [trusted, ['OTHER']],
])('with %j, a dynamic setting that makes certificates optional opens %j', async (declaration, expected) => {
  const { sim, running, openPorts } = await startCluster({ ...withListener('SSL', 'required'), ...declaration });
  const client = new Client({ bootstrapServers: 'b1:9093', runtime: running.internalRuntime, logger: false });
  const set = { 'listener.name.other.ssl.client.auth': 'none' };
  await sim.complete(client.admin().incrementalAlterConfigs([{ resource: { type: 'broker', name: '1' }, set }]));
  await sim.runFor(2 * renewalIntervalMs);
  expect(await openPorts()).toEqual(expected);
});

/** A host with a broker that authenticates its clients, and reaches its coordinator on the loopback interface. */
function localHost() {
  const sim = createSimulation({ seed: 1 });
  const host = sim.addNode('b1');
  const startCoordinator = (listenHost: string) => {
    const settings = { 'node.id': 1, 'data.dir': '/coordinator', 'listen.host': listenHost };
    return sim.complete(createCoordinator(host.runtime, parseCoordinatorConfig(settings)));
  };
  const config = parseBrokerConfig({
    'broker.id': 1,
    'log.dirs': '/data',
    listeners: 'USERS://b1:9092,BROKERS://127.0.0.1:9093',
    'listener.security.protocol.map': 'USERS:SASL_PLAINTEXT,BROKERS:PLAINTEXT',
    'inter.broker.listener.name': 'BROKERS',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'coordinator.connect': '127.0.0.1:2181',
  });
  return { sim, host, startCoordinator, config };
}

test('a broker changes no file before it refuses a local coordinator that starts later', async () => {
  const { sim, host, startCoordinator, config } = localHost();
  const files = () => [...host.disk.image()].filter(([path]) => path.startsWith('/data'));
  const local = await startCoordinator('127.0.0.1');
  await sim.complete((await sim.complete(createBroker(host.runtime, config))).close());
  await sim.complete(local.close());
  const before = files();

  const start = createBroker(host.runtime, config).then(() => 'started', String);
  await sim.runFor(20_000);
  await startCoordinator('0.0.0.0');
  expect(await sim.complete(start)).toMatch(/coordinator .* admits other hosts/);
  expect(files()).toEqual(before);
});

test.each([
  ['0.0.0.0', /coordinator .* admits other hosts/],
  ['127.0.0.1', /^started$/],
])('a broker asks again if its coordinator on %s stalls after it has opened the session', async (bound, outcome) => {
  const { sim, host, startCoordinator, config } = localHost();
  await startCoordinator(bound);
  const { network, timers } = host.runtime;
  const connect = network.connect.bind(network);
  vi.spyOn(network, 'connect')
    .mockImplementationOnce(connect)
    .mockImplementationOnce(async () => {
      await sleep(timers, 2_000);
      throw new NetworkError('timeout', 'no response');
    });
  await sim.runFor(5_000);
  expect(await sim.complete(createBroker(host.runtime, config).then(() => 'started', String))).toMatch(outcome);
});
