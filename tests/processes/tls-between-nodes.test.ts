import { changeMembership, coordinatorStatus, openSession, type QuorumMember } from '@naru/coordinator-client';
import { controllerMethods, createRpc, replicationMethods } from '@naru/rpc';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { RenewableTls } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, expect, test } from 'vitest';
import type { Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, Program, runTool } from '../harness/processes.ts';
import { RollingNodes } from './rolling-nodes.ts';

const nodes = new RollingNodes();
const offset = await freePortOffset(6, 3);
const ids = [1, 2, 3];
const brokerIds = [1, 2];

afterAll(() => nodes.close());

const clientPort = (id: number): number => 2171 + 10 * id + offset;
const plainPort = (id: number): number => 9082 + 10 * id + offset;
const tlsPort = (id: number): number => 9083 + 10 * id + offset;
const plainServers = brokerIds.map((id) => `localhost:${plainPort(id)}`).join(',');

/** The settings of a node at each step of the change. */
type Steps = Readonly<Record<'plaintext' | 'both' | 'changing' | 'encrypted', (id: number) => Settings>>;

const principals = { 'broker.principals': 'User:CN=broker-{id}' };

const coordinator: Steps = {
  plaintext: (id) => ({
    'node.id': id,
    'data.dir': `${nodes.folder}/coordinator-${id}`,
    'client.port': clientPort(id),
    'peer.port': 2878 + 10 * id + offset,
    'metrics.port': 9424 + 10 * id + offset,
    members: ids.map((each) => `${each}@localhost:${2878 + 10 * each + offset}:${clientPort(each)}`).join(','),
  }),
  both: (id) => ({
    ...coordinator.plaintext(id),
    ...nodes.tls(`coordinator-${id}`),
    ...principals,
    'coordinator.principals': 'User:CN=coordinator-{id}',
    'operator.principals': 'User:CN=operator',
    'port.unification': 'true',
  }),
  changing: (id) => ({ ...coordinator.both(id), 'security.protocol': 'SSL' }),
  encrypted: (id) => ({ ...coordinator.changing(id), 'port.unification': 'false' }),
};

const broker: Steps = {
  plaintext: (id) => ({
    'broker.id': id,
    'log.dirs': `${nodes.folder}/broker-${id}`,
    listeners: `PLAINTEXT://localhost:${plainPort(id)}`,
    'coordinator.connect': ids.map((each) => `localhost:${clientPort(each)}`).join(','),
    'metrics.port': 9394 + 10 * id + offset,
    'default.replication.factor': 2,
  }),
  both: (id) => ({
    ...broker.plaintext(id),
    ...nodes.tls(`broker-${id}`),
    ...principals,
    listeners: `PLAINTEXT://localhost:${plainPort(id)},SSL://localhost:${tlsPort(id)}`,
    'ssl.client.auth': 'requested',
  }),
  changing: (id) => ({
    ...broker.both(id),
    'coordinator.security.protocol': 'SSL',
    'inter.broker.listener.name': 'SSL',
    'inter.broker.former.listener.name': 'PLAINTEXT',
  }),
  encrypted: (id) => ({ ...broker.changing(id), 'inter.broker.former.listener.name': '' }),
};

/** In the middle of the change, nodes are killed instead of stopped. */
async function restartAll(step: keyof Steps): Promise<void> {
  const signal = step === 'changing' ? 'SIGKILL' : 'SIGTERM';
  for (const id of ids) {
    await Promise.all([
      nodes.restart('coordinator', id, coordinator[step](id), signal),
      ...(brokerIds.includes(id) ? [nodes.restart('broker', id, broker[step](id), signal)] : []),
    ]);
  }
}

test('a cluster changes from plaintext to TLS by rolling restarts, and no acknowledged record is lost', async () => {
  await Promise.all(ids.map((id) => nodes.restart('coordinator', id, coordinator.plaintext(id))));
  await Promise.all(brokerIds.map((id) => nodes.restart('broker', id, broker.plaintext(id))));
  const create = ['--bootstrap-server', plainServers, '--create', '--topic', 't', '--partitions', '6'];
  expect(await runTool('kafka-topics.sh', create)).toMatchObject({ status: 0 });
  const produce = ['--bootstrap-server', plainServers, '--topic', 't', '--throughput', '200'];
  await using producer = new Program(launcher('kafka-verifiable-producer.sh'), produce);
  for (const step of ['both', 'changing', 'encrypted'] as const) await restartAll(step);
  await producer.stop('SIGTERM', 180_000);
  expect(producer.stdout).not.toContain('producer_send_error');
  const sent = [...producer.stdout.matchAll(/"producer_send_success".*?"value":"(\d+)"/g)].map(([, value]) => value);
  expect(sent.length).toBeGreaterThan(1_000);
  const read = ['--topic', 't', '--group-id', 'g', '--max-messages', String(sent.length), '--verbose'];
  const consumed = await runTool('kafka-verifiable-consumer.sh', ['--bootstrap-server', plainServers, ...read]);
  const values = [...consumed.stdout.matchAll(/"value":"(\d+)"/g)].map(([, value]) => value);
  expect(new Set(values)).toEqual(new Set(sent));
}, 400_000);

/** Returns a runtime that connects with a certificate for this name, or in plaintext if no name is given. */
function runtimeOf(commonName?: string): Runtime {
  const runtime = createNodeRuntime();
  if (commonName === undefined) return runtime;
  return encryptedRuntime(runtime, new RenewableTls(nodes.tls(commonName)).source);
}

const statusFor = (name?: string) => coordinatorStatus(runtimeOf(name), `localhost:${clientPort(1)}`);

test('afterwards coordinators serve brokers and operators only', async () => {
  expect(await statusFor('operator')).toMatchObject({ nodeId: 1 });
  expect(await statusFor('broker-2')).toMatchObject({ nodeId: 1 });
  await expect(statusFor('alice')).rejects.toThrow("User:CN=alice is neither in 'broker.principals' nor");
  await expect(statusFor()).rejects.toThrow(/cannot connect/);
  const { leaderAddress, members } = await statusFor('operator');
  const change = changeMembership(runtimeOf('broker-2'), leaderAddress, 'remove', members[0] as QuorumMember);
  await expect(change).rejects.toThrow("User:CN=broker-2 is not in 'operator.principals'");
});

test('naru doctor asks the coordinators with the certificate of its --command-config', async () => {
  const connection = nodes.file('operator', { 'security.protocol': 'SSL', ...nodes.tls('operator') });
  const argv = ['--bootstrap-server', `localhost:${tlsPort(1)}`, '--command-config', connection];
  const { stdout } = await runTool('naru', ['doctor', ...argv]);
  expect(stdout).toContain('brokers 1, 2');
  expect(stdout).not.toContain('the coordinators, which do not respond');
});

test('a broker can register only as itself', async () => {
  const servers = ids.map((id) => `localhost:${clientPort(id)}`);
  const session = await openSession(runtimeOf('broker-2'), { servers });
  const register = (path: string) =>
    session.write([{ kind: 'create', path, data: new Uint8Array(), ephemeral: true }]).catch(({ message }) => message);
  expect(await register('/brokers/ids/7')).toContain("User:CN=broker-2 is not broker 7 by 'broker.principals'");
  expect(await register('/brokers/ids/2')).toContain('exists');
  await session.close();
});

test('afterwards brokers fetch and forward only by a certificate that belongs to them', async () => {
  const attempt = async (port: number, name: string | undefined, replicaId: number): Promise<string> => {
    const channel = await createRpc(runtimeOf(name)).connect({ host: 'localhost', port });
    const stream = channel.open(replicationMethods.fetch);
    const reason = new Promise<string>((resolve) => {
      stream.handle({ onMessage: () => resolve('served'), onClose: (error) => resolve(error?.message ?? 'ended') });
    });
    const limits = { maxWaitMs: 1, maxBytes: 1, partitionMaxBytes: 1 };
    stream.send({ replicaId, brokerEpoch: 0, wantData: true, ...limits, forgotten: [], partitions: [] });
    const forwarded = channel.call(controllerMethods.controlledShutdown, { brokerId: replicaId, brokerEpoch: 0 }).then(
      ({ errorCode }) => `code ${errorCode}`,
      ({ message }) => message,
    );
    const answers = [await reason, await forwarded];
    await channel.close();
    return answers.join(' | ');
  };
  const notBroker = (who: string): string => `${who} on listener SSL is not broker 3 by 'broker.principals'`;
  expect(await attempt(tlsPort(1), 'alice', 3)).toBe(`${notBroker('User:CN=alice')} | ${notBroker('User:CN=alice')}`);
  expect(await attempt(tlsPort(1), 'broker-2', 3)).toContain(notBroker('User:CN=broker-2'));
  expect(await attempt(tlsPort(1), 'broker-3', 3)).toMatch(/^broker 3 is not registered with epoch 0.* \| code \d+$/);
  expect(await attempt(plainPort(1), undefined, 3)).toMatch(/^no such method.* \| no such method/);
});

test('a broker that other brokers would reject does not start', async () => {
  const settings = { ...broker.encrypted(2), 'log.dirs': `${nodes.folder}/other`, 'broker.id': 4 };
  const refused = await runTool('naru', ['broker', '--config', nodes.file('other', settings)]);
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain("User:CN=broker-2, which is not broker 4 by 'broker.principals'");
  expect(refused.stderr).toContain('broker.principals=4=User:CN=broker-2');
});
