import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Client } from '@naru/client';
import { type CoordinatorSession, coordinatorStatus, openSession, transferLeadership } from '@naru/coordinator-client';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { RenewableTls } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { runTool } from '../harness/processes.ts';
import { RollingNodes } from './rolling-nodes.ts';

/** A proxy for a coordinator's client port that can reject or silently drop its traffic. */
class PortProxy {
  readonly #sockets = new Set<Socket>();
  #mode: 'open' | 'refuse' | 'drop' = 'open';
  readonly #server;

  constructor(port: number) {
    this.#server = createServer((client) => {
      this.#track(client);
      if (this.#mode === 'refuse') client.resetAndDestroy();
      if (this.#mode !== 'open') return;
      const server = this.#track(connect(port, '127.0.0.1'));
      this.#forward(client, server);
      this.#forward(server, client);
    });
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `${(this.#server.address() as AddressInfo).port}`;
  }

  set(mode: 'open' | 'refuse' | 'drop'): void {
    this.#mode = mode;
    if (mode !== 'drop') for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.set('refuse');
    this.#server.close();
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
  }

  #forward(from: Socket, to: Socket): void {
    from.on('data', (data) => this.#mode === 'open' && to.write(data));
    from.on('close', () => this.#mode === 'open' && to.destroy());
  }
}

const nodes = new RollingNodes();
const offset = await freePortOffset(6, 3);
const ids = [1, 2, 3];
const clientPort = (id: number): number => 2171 + 10 * id + offset;
const peerPort = (id: number): number => 2878 + 10 * id + offset;
const httpPort = (id: number): number => 9424 + 10 * id + offset;
const directoryOf = (id: number): string => `${nodes.folder}/coordinator-${id}/data`;
const proxies = new Map(ids.map((id) => [id, new PortProxy(clientPort(id))]));
const proxyPorts = await Promise.all([...proxies.values()].map((proxy) => proxy.listen()));
const servers = proxyPorts.map((port) => `127.0.0.1:${port}`);
const bootstrapServers = `127.0.0.1:${9092 + offset}`;
const soon = { timeout: 30_000, interval: 100 };

function coordinator(id: number): Settings {
  return {
    'node.id': id,
    'data.dir': directoryOf(id),
    'client.port': clientPort(id),
    'peer.port': peerPort(id),
    'metrics.port': httpPort(id),
    members: ids.map((each) => `${each}@127.0.0.1:${peerPort(each)}:${proxyPorts[each - 1]}`).join(','),
    'security.protocol': 'SSL',
    ...nodes.tls(`coordinator-${id}`),
    'coordinator.principals': 'User:CN=coordinator-{id}',
    'broker.principals': 'User:CN=broker-{id}',
    'operator.principals': 'User:CN=operator',
  };
}

function runtimeOf(commonName: string): Runtime {
  return encryptedRuntime(createNodeRuntime(), new RenewableTls(nodes.tls(commonName)).source);
}

const operator = runtimeOf('operator');
const statusOf = (id: number) => coordinatorStatus(operator, `127.0.0.1:${clientPort(id)}`);
const start = (id: number): Promise<void> => nodes.restart('coordinator', id, coordinator(id));

async function withSession<T>(runtime: Runtime, use: (session: CoordinatorSession) => Promise<T>): Promise<T> {
  const session = await openSession(runtime, { servers, connectTimeoutMs: 30_000 });
  return use(session).finally(() => session.close());
}

beforeAll(async () => {
  await Promise.all([
    ...ids.map(start),
    nodes.restart('broker', 1, {
      'broker.id': 1,
      'log.dirs': `${nodes.folder}/broker-1/data`,
      listeners: `PLAINTEXT://${bootstrapServers}`,
      'metrics.port': 9404 + offset,
      'coordinator.connect': servers.join(','),
      'coordinator.security.protocol': 'SSL',
      ...nodes.tls('broker-1'),
    }),
  ]);
}, 120_000);

afterAll(async () => {
  await nodes.close();
  for (const proxy of proxies.values()) proxy.close();
});

/** Creating a topic needs the broker's session. The outcome of an attempt is unknown if its connection breaks. */
async function expectWrites(client: Client, topic: string): Promise<void> {
  const admin = client.admin();
  const created = async (): Promise<readonly string[]> => {
    await admin
      .createTopics([{ name: topic, partitions: 1, replicationFactor: 1 }])
      .settled()
      .catch(() => {});
    return (await admin.listTopics()).map(({ name }) => name);
  };
  await expect.poll(created, soon).toContain(topic);
  await expect(client.producer().send({ topic, value: 'v' })).resolves.toMatchObject({ partition: 0 });
}

test.each(['refuse', 'drop'] as const)(
  "row 71: while the leader's client port does %s everything, a broker works through another coordinator",
  async (mode) => {
    // A leader change closes any relay that remains from the previous case.
    const { leaderId, leaderAddress } = await statusOf(1);
    const next = (leaderId % ids.length) + 1;
    await transferLeadership(operator, leaderAddress, next);
    const proxy = proxies.get(next) as PortProxy;
    const client = new Client({ bootstrapServers });
    try {
      await expectWrites(client, `before-${mode}`);
      proxy.set(mode);
      const path = '/brokers/ids/7';
      // The leader applies the permissions of the client, not those of the coordinator that relays the session.
      const registering = withSession(runtimeOf('broker-2'), (session) =>
        session.write([{ kind: 'create', path, data: new Uint8Array(), ephemeral: true }]),
      );
      await expect(registering).rejects.toThrow("User:CN=broker-2 is not broker 7 by 'broker.principals'");
      await expectWrites(client, mode);
    } finally {
      proxy.set('open');
      await client.close();
    }
  },
  120_000,
);

async function conditionsOf(id: number): Promise<string> {
  return fetch(`http://127.0.0.1:${httpPort(id)}/readyz`).then(
    (response) => response.text(),
    () => '',
  );
}

test('row 70: an older copy and a lagging coordinator wait for the third one, or for an operator', async () => {
  await nodes.kill('broker', 1);
  const create = (path: string) =>
    withSession(operator, (session) => session.write([{ kind: 'create', path, data: new Uint8Array() }]));
  const exists = (path: string) => withSession(operator, (session) => session.exists(path));
  const older = `${nodes.folder}/older`;
  await nodes.kill('coordinator', 2);
  cpSync(directoryOf(2), older, { recursive: true, filter: (path) => !path.endsWith('.lock') });
  await start(2);
  await nodes.kill('coordinator', 3);
  await create('/late');
  for (const id of [1, 2]) await nodes.kill('coordinator', id);
  rmSync(directoryOf(2), { recursive: true });
  cpSync(older, directoryOf(2), { recursive: true });

  const waiting = Promise.all([start(2), start(3)]);
  await expect
    .poll(() => conditionsOf(3), soon)
    .toMatch(/cannot reach coordinator 1 .* after a restart 3 of 3 must run/);
  await Promise.all([waiting, start(1)]);
  expect(await exists('/late')).toBeDefined();

  for (const id of ids) await nodes.kill('coordinator', id);
  const withoutFirst = Promise.all([start(2), start(3)]);
  for (const id of [2, 3])
    await expect.poll(() => statusOf(id).then(({ isUnconfirmed }) => isUnconfirmed), soon).toBe(true);
  const elected = await runTool('naru', ['coordinator', 'elect', '--config', nodes.file('elect', coordinator(2))]);
  expect(elected).toMatchObject({ status: 0, stdout: expect.stringMatching(/^coordinator [23] was elected/) });
  await withoutFirst;
  expect(await exists('/late')).toBeDefined();
}, 240_000);
