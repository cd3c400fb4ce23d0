// Runs every kind of process in one network namespace, and tries all its ports from another.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseBrokerConfig } from '@naru/broker';
import { parseCoordinatorConfig } from '@naru/coordinator';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Network } from '../deploy/container/network.ts';
import { NodeProcess, type Settings, writeProperties } from '../harness/node-process.ts';
import { run } from '../harness/processes.ts';
import type { Findings, Targets } from './second-host-client.ts';

const naru = join(import.meta.dirname, '../../bin/naru');
const probe = await run('sh', ['-c', 'unshare --mount --net ip link && command -v ss curl']);

describe.skipIf(probe.status !== 0)('a second host without credentials', { timeout: 120_000 }, () => {
  let folder: string;
  let network: Network;
  let first: string;
  let second: string;
  let host: string;

  const onFirst = async (...argv: string[]): Promise<string> => {
    const { status, stdout, stderr } = await run('ip', ['netns', 'exec', first, ...argv], { timeoutMs: 60_000 });
    expect(status, stderr).toBe(0);
    return stdout;
  };
  const pem = (name: string): string => join(folder, 'tls', `${name}.pem`);
  const tlsOf = (name: string, prefix = ''): Settings => ({
    [`${prefix}ssl.keystore.location`]: pem(name),
    [`${prefix}ssl.truststore.location`]: pem('ca'),
  });

  function node(kind: string, name: string, settings: Settings): NodeProcess {
    const one = new NodeProcess(folder, name, { command: ['ip', 'netns', 'exec', first, naru, kind], settings });
    onTestFinished(() => one.kill());
    return one;
  }

  async function tryFromSecond(targets: Targets): Promise<Findings> {
    const client = [process.execPath, join(import.meta.dirname, 'second-host-client.ts'), JSON.stringify(targets)];
    const argv = ['netns', 'exec', second, 'env', `NODE_EXTRA_CA_CERTS=${pem('ca')}`, ...client];
    const { status, stdout, stderr } = await run('ip', argv, { timeoutMs: 60_000 });
    expect(status, stderr).toBe(0);
    return JSON.parse(stdout);
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'naru-second-host-'));
    network = new Network();
    [first, second] = [network.add('first'), network.add('second')];
    host = network.renew(first);
    network.renew(second);
    const names = ['broker-1', 'coordinator-1', 'service'].map((name) => `${name}=${host}`);
    await onFirst(naru, 'certificates', join(folder, 'tls'), ...names);
  }, 60_000);

  afterAll(() => {
    network?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  const common = { 'broker.principals': 'User:CN=broker-{id}', 'metrics.host': '' };
  const sasl = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-512', 'broker.id': 1, 'log.dirs': 'data' };

  /** Returns the addresses in the settings of the processes. A connector writes `private-topic`. */
  async function startSecured(): Promise<Targets> {
    const coordinator = {
      ...{
        ...common,
        ...tlsOf('coordinator-1'),
        'node.id': 1,
        'data.dir': 'data',
        'listen.host': '',
        'metrics.port': 9405,
      },
      ...{ 'security.protocol': 'SSL', 'coordinator.principals': 'User:CN=coordinator-{id}' },
    };
    const broker = {
      ...{ ...common, ...sasl, ...tlsOf('broker-1'), 'metrics.port': 9404, 'offsets.topic.num.partitions': 1 },
      listeners: `SASL_SSL://${host}:9092,SSL://${host}:9093,PLAINTEXT://127.0.0.1:9094`,
      'inter.broker.listener.name': 'SSL',
      'listener.name.ssl.ssl.client.auth': 'required',
      'coordinator.connect': `${host}:2181`,
      'coordinator.security.protocol': 'SSL',
    };
    const rest = { ...tlsOf('service', 'listeners.https.'), 'rest.bearer.token': 'token' };
    const connect = {
      ...{ ...rest, listeners: 'https://:8083,http://:9406', 'bootstrap.servers': '127.0.0.1:9094' },
      'offset.storage.file.filename': 'offsets',
    };
    const registry = {
      ...{ ...rest, listeners: 'https://:8081,http://:9407', 'kafkastore.bootstrap.servers': '127.0.0.1:9094' },
      'kafkastore.topic': 'private-schemas',
    };
    await Promise.all([
      node('coordinator', 'coordinator', coordinator).start(),
      node('broker', 'broker', broker).start(),
    ]);
    await Promise.all([
      node('connect', 'connect', connect).start(),
      node('schema-registry', 'registry', registry).start(),
    ]);
    writeFileSync(join(folder, 'lines'), 'private-line\n');
    const source = { 'connector.class': 'FileStreamSource', file: join(folder, 'lines'), topic: 'private-topic' };
    await onFirst(
      ...['curl', '-fsS', '--cacert', pem('ca'), '-X', 'PUT', '--oauth2-bearer', 'token', '--json'],
      ...[JSON.stringify(source), `https://${host}:8083/connectors/private-connector/config`],
    );
    const ofCoordinator = Object.entries(parseCoordinatorConfig(coordinator)).filter(([key]) => key.endsWith('.port'));
    const ofServices = [connect, registry].flatMap(({ listeners }) => listeners.split(','));
    return {
      listeners: parseBrokerConfig(broker).listening.bound.map(({ address }) => `${host}:${address.port}`),
      coordinators: ofCoordinator.filter(([key]) => key !== 'metrics.port').map(([, port]) => `${host}:${port}`),
      urls: [...ofServices, 'http://:9404', 'https://:9404', 'http://:9405'].map((url) =>
        url.replace('//', `//${host}`),
      ),
    };
  }

  test('receives only probes, metrics without names and the sign-in page from a secured cluster', async () => {
    const targets = await startSecured();
    const metricsAt = (port: number) => () => onFirst('curl', '-fsS', `http://127.0.0.1:${port}/metrics`);
    await expect.poll(metricsAt(9404), { timeout: 30_000 }).toContain('private-topic');
    await expect.poll(metricsAt(9406), { timeout: 30_000 }).toContain('private-connector');
    const portsIn = (addresses: readonly string[]) => new Set(addresses.map((one) => one.split(':').at(-1)));
    const sockets = (await onFirst('ss', '-Hltn')).trim().split('\n');
    expect(portsIn(sockets.map((line) => line.split(/\s+/)[3] ?? ''))).toEqual(portsIn(Object.values(targets).flat()));

    const { admitted, responses } = await tryFromSecond(targets);
    expect(admitted).toEqual([]);
    expect(responses.filter(({ body }) => body.includes('private-')).map(({ url, path }) => url + path)).toEqual([]);
    const served = responses.filter(({ status }) => status < 300 || status >= 500);
    expect(new Set(served.map(({ url }) => url))).toEqual(new Set(targets.urls));
    expect([...new Set(served.map(({ method, path }) => `${method} ${path}`))].sort()).toEqual([
      'DELETE /console/api/session',
      ...['/console', '/console/', '/console/api/session'].map((path) => `GET ${path}`),
      ...['/health', '/healthz', '/livez', '/metrics', '/readyz', '/startupz'].map((path) => `GET ${path}`),
      ...['/v1/can-restart', '/v1/log-level', '/v1/maintenance'].map((path) => `GET ${path}`),
    ]);
  });

  test('keeps a broker with SASL from starting if it can use the coordinator, which the broker reaches locally', async () => {
    const coordinator = node('coordinator', 'open-coordinator', {
      'node.id': 1,
      'data.dir': 'data',
      'listen.host': '',
    });
    const listeners = `SASL_PLAINTEXT://${host}:9092,PLAINTEXT://127.0.0.1:9093`;
    const broker = node('broker', 'beside-open', { ...sasl, listeners });
    const refusal = /the coordinator at 127.0.0.1:2181 admits other hosts .* network.trusted=true/;
    await coordinator.start();
    await expect(broker.start()).rejects.toThrow(refusal);
    expect(existsSync(join(broker.directory, 'data/meta.properties'))).toBe(false);

    await broker.start(undefined, { 'network.trusted': 'true' });
    const coordinators = [`${host}:2181`, `${host}:2888`];
    const { admitted } = await tryFromSecond({ listeners: [`${host}:9092`], coordinators, urls: [] });
    expect(admitted.toSorted()).toEqual(coordinators);

    await broker.stop();
    await coordinator.stop();
    await coordinator.start(undefined, { 'listen.host': '127.0.0.1' });
    await broker.start();
  });

  test.each(['connect', 'schema-registry'])('keeps %s from starting if it could use the API', async (kind) => {
    const own = kind === 'connect' ? { 'offset.storage.file.filename': join(folder, 'offsets') } : {};
    const refusalOf = async (settings: Settings): Promise<string> => {
      const file = writeProperties(join(folder, 'service.properties'), { ...own, ...settings });
      const { status, stderr } = await run('ip', ['netns', 'exec', first, naru, kind, '--config', file], {
        timeoutMs: 30_000,
      });
      expect(status).not.toBe(0);
      return stderr;
    };
    const listeners = 'https://:8443,http://:8083';
    const mutual = { listeners, 'listeners.https.ssl.client.auth': 'required' };
    const open = /listener http:\/\/.*:8083 admits other hosts .* network.trusted=true/;
    expect(await refusalOf({ listeners: 'http://0.0.0.0:8083' })).toMatch(open);
    const both = { ...mutual, ...tlsOf('service', 'listeners.https.'), 'rest.http.probes.only': 'false' };
    expect(await refusalOf(both)).toMatch(open);
    const withoutAuthorities = { ...mutual, 'listeners.https.ssl.keystore.location': pem('service') };
    expect(await refusalOf(withoutAuthorities)).toContain("needs 'ssl.truststore.location'");
  });
});
