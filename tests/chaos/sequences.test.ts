// Exact sequences of faults that need separate nodes, cut links or a faulty disk.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ShimControl } from '../harness/faults/preload-shim.ts';
import {
  allEndpoints,
  allProxiedPorts,
  brokerNames,
  ChaosCluster,
  coordinatorNames,
  nodeNames,
} from './cluster/chaos-cluster.ts';
import { ProxyNetwork } from './network/proxies.ts';
import { probeHost } from './run/host.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 60_000 });
const patiently = { timeout: 90_000, interval: 100 };
const host = probeHost('proxies');
const partition = { topic: 't', partition: 0 };
let directory: string;
let mounted: string | undefined;
let network: ProxyNetwork;
let cluster: ChaosCluster;
let client: Client;

const numbers = (count: number) => [...Array(count).keys()];
const dataOf = (id: number) => join(directory, `broker-${id}/data`);
const firstSegmentOf = (id: number) => join(dataOf(id), 't-0/00000000000000000000.log');
const kill = (names: readonly string[]) => Promise.all(names.map((name) => cluster.node(name).kill()));
const coordinatorTool = (...argv: string[]) =>
  cluster.tool('naru', 'coordinator', ...argv, '--config', cluster.coordinatorFile('coordinator-1'));

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'naru-sequences-'));
  mkdirSync(dataOf(1), { recursive: true });
  network = new ProxyNetwork(allEndpoints);
  await network.open(allProxiedPorts);
  network.started('client', process.pid);
});

afterEach(async () => {
  await client.close();
  await cluster.close();
  network.close();
  if (mounted !== undefined) execFileSync('umount', [mounted]);
  mounted = undefined;
  rmSync(directory, { recursive: true });
});

afterAll(() => host.close());

async function start(brokerSettings = {}, shim?: ShimControl): Promise<void> {
  const environmentOf = (name: string) => (name === 'broker-1' && shim ? shim.environment : {});
  cluster = new ChaosCluster({
    directory,
    network,
    brokerSettings: { 'auto.leader.rebalance.enable': 'false', ...brokerSettings },
    environmentOf,
  });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  await cluster.start();
}

async function create(count: number): Promise<void> {
  await client
    .admin()
    .createTopics([{ name: 't', assignments: [[1, 2, 3]], configs: { 'segment.bytes': 1_048_576 } }])
    .orThrow();
  // Small requests fill the first segment, in which the tests place their damage.
  await using producer = client.producer({ 'max.request.size': 262_144 });
  const records = numbers(count).map((n) => ({ ...partition, value: `${n}`.padEnd(1_000) }));
  // This process is also the network of the nodes. One large call would stall it until their sessions expire.
  while (records.length > 0) await producer.sendMany(records.splice(0, 1_000));
  await untilState(1, 3);
}

function untilState(leader: number, inSyncCount: number): Promise<void> {
  return vi.waitFor(() => {
    const state = cluster.view.partition('t', 0);
    expect([state?.leader, state?.isr.length]).toEqual([leader, inSyncCount]);
  }, patiently);
}

async function expectRecords(count: number): Promise<void> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([partition]);
  const read: number[] = [];
  await vi.waitFor(async () => {
    for (const { value } of await consumer.poll(500)) read.push(Number(`${value}`));
    expect(read).toHaveLength(count);
  }, patiently);
  expect(read).toEqual(numbers(count));
}

async function expectOnFirstBroker(count: number): Promise<void> {
  await vi.waitFor(async () => {
    await client.admin().electLeaders('preferred').settled();
    expect(await client.admin().describeTopics(['t']).settled()).toMatchObject([{ partitions: [{ leader: 1 }] }]);
  }, patiently);
  await expectRecords(count);
}

function cut(name: string, others: readonly string[]): void {
  for (const other of others) {
    network.cut(name, other);
    network.cut(other, name);
  }
}

describe.skipIf(host.shim === undefined)('on real processes', () => {
  test('a snapshot does not bring back the short retention of one broker', async () => {
    await start({ 'log.retention.check.interval.ms': '500' });
    const resource = { type: 'broker', name: '1' } as const;
    const snapshot = join(directory, 'snapshot');
    await client
      .admin()
      .incrementalAlterConfigs([{ resource, set: { 'log.retention.ms': 1 } }])
      .orThrow();
    await coordinatorTool('snapshot', 'save', snapshot);
    await client
      .admin()
      .incrementalAlterConfigs([{ resource, remove: ['log.retention.ms'] }])
      .orThrow();
    await create(200);
    // A single replica has no other broker to protect it.
    await client
      .admin()
      .createTopics([{ name: 'single', assignments: [[1]] }])
      .orThrow();
    await using producer = client.producer();
    await producer.send({ topic: 'single', value: 'a' });
    await kill(coordinatorNames);
    await coordinatorTool('snapshot', 'restore', snapshot);
    await cluster.startNodes(coordinatorNames);
    await vi.waitFor(
      () =>
        client
          .admin()
          .createTopics([{ name: 'restored' }])
          .orThrow(),
      patiently,
    );
    await delay(2_000);
    await expectOnFirstBroker(200);
    expect(await client.admin().fetchTopicOffsets('single')).toMatchObject([{ low: 0n, high: 1n }]);
  });

  test('all transactional producers commit without the link between two brokers', async () => {
    await start({ 'transaction.state.log.num.partitions': '6' });
    await cluster.createTopic('t', 3, {});
    const producers = numbers(6).map((i) => client.producer({ transactionalId: `shop-${i}` }));
    for (const round of numbers(20)) {
      if (round === 1) cut('broker-1', ['broker-2']);
      await Promise.all(
        producers.map(async (producer) => {
          const transaction = await producer.transaction();
          for (const each of numbers(3)) await transaction.send({ topic: 't', partition: each, value: 'paid' });
          await transaction.commit();
        }),
      );
    }
    const committed = producers.map(() => ({ state: 'CompleteCommit' }));
    await vi.waitFor(async () => expect(await client.admin().listTransactions()).toMatchObject(committed), patiently);
  });

  test.skipIf(!host.canMount)('a wrong bit in a log that takes most of the disk is repaired', async () => {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=100m', 'naru-chaos', dataOf(1)]);
    mounted = dataOf(1);
    await start({ 'log.scrub.interval.ms': '1000' });
    await create(60_000);
    const intact = readFileSync(firstSegmentOf(1));
    writeFileSync(firstSegmentOf(1), intact.with(5_000, intact.readUInt8(5_000) ^ 1), { flag: 'r+' });
    await vi.waitFor(() => expect(intact.equals(readFileSync(firstSegmentOf(1)))).toBe(true), patiently);
    await expectOnFirstBroker(60_000);
    const files = readdirSync(dataOf(1), { recursive: true, encoding: 'utf8' });
    expect(files.filter((name) => /-stray.*log$/.test(name))).toHaveLength(1);
  });

  test.each(['fails', 'hangs'] as const)(
    'after a read that %s, another replica serves and the log is repaired',
    async (how) => {
      const shim = new ShimControl(host.shim as string, join(directory, 'broker-1'));
      await start({ 'log.memory.bytes': '0' }, shim);
      await create(4_000);
      const { ino } = statSync(firstSegmentOf(1));
      shim.spoilSector(firstSegmentOf(1), how);
      await expectRecords(4_000);
      await expectOnFirstBroker(4_000);
      expect(statSync(firstSegmentOf(1)).ino).not.toBe(ino);
    },
  );

  test.each(['all hosts were killed', 'host 2 restarts later', 'the brokers were stopped in turn'])(
    'two hosts serve after %s',
    async (outage) => {
      await start();
      await create(10);
      if (outage.includes('in turn')) for (const name of brokerNames) await cluster.node(name).stop();
      if (outage.includes('later')) {
        await kill(['broker-3', 'coordinator-3']);
        await untilState(1, 2);
        await kill(['broker-2', 'coordinator-2']);
      } else await kill(nodeNames);
      await cluster.startNodes(nodeNames.filter((name) => !name.endsWith('3') && !cluster.node(name).isUp));
      await using producer = client.producer();
      await producer.send({ ...partition, value: '10' });
      await expectRecords(11);
    },
  );

  test.each(['kill', 'stop'] as const)(
    'a copy from an abandoned epoch does not displace a committed record after a %s',
    async (end) => {
      await start();
      await create(1);
      await using producer = client.producer();
      await producer.send({ ...partition, value: '1' });
      await cluster.node('broker-3').stop();
      await untilState(1, 2);
      const { size } = statSync(firstSegmentOf(1));
      cut('broker-1', ['broker-2', ...coordinatorNames]);
      const sent = producer.send({ ...partition, value: '2' }).catch(() => {});
      await vi.waitFor(() => expect(statSync(firstSegmentOf(1)).size).toBeGreaterThan(size), patiently);
      await untilState(2, 1);
      await using other = new Client({ bootstrapServers: `${network.advertisedHost('broker-2')}:9092`, logger: false });
      await other.producer({ acks: 1 }).send({ ...partition, value: 'abandoned' });
      await vi.waitFor(() => expect(readFileSync(firstSegmentOf(2), 'latin1')).toContain('abandoned'), patiently);
      await kill(['broker-2']);
      cpSync(dataOf(2), join(directory, 'copy'), { recursive: true });
      network.heal();
      await untilState(1, 1);
      await cluster.startNodes(['broker-3', 'broker-2']);
      await untilState(1, 3);
      await sent;
      await expectRecords(3);
      await Promise.all(brokerNames.map((name) => cluster.node(name)[end]()));
      rmSync(dataOf(2), { recursive: true });
      renameSync(join(directory, 'copy'), dataOf(2));
      await cluster.startNodes(['broker-2']);
      await cluster.startNodes(['broker-1', 'broker-3']);
      await expectRecords(3);
      await expectOnFirstBroker(3);
    },
  );

  test('a removed coordinator that starts again says that it is not a member', async () => {
    await start();
    await kill(['coordinator-3']);
    await vi.waitFor(() => cluster.changeMembers('remove', 'coordinator-3'), patiently);
    cluster.startNodes(['coordinator-3']).catch(() => {});
    const log = join(directory, 'coordinator-3/node.log');
    await vi.waitFor(() => expect(readFileSync(log, 'utf8')).toContain('coordinator 3 is not a member'), patiently);
  });
});
