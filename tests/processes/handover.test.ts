import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ChaosCluster, endpoints, proxiedPorts } from '../chaos/cluster/chaos-cluster.ts';
import { ProxyNetwork } from '../chaos/network/proxies.ts';
import { probeHost } from '../chaos/run/host.ts';
import { ShimControl } from '../harness/faults/preload-shim.ts';
import { keepLogs } from '../harness/logs.ts';

const topic = 'events';
const partitions = [0, 1, 2];
const patient = { timeout: 60_000, interval: 100 };
const host = probeHost('proxies');

describe.skipIf(process.platform !== 'linux')('writes continue without an impaired broker (row 73)', () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-handover-'));
  const disk = join(directory, 'broker-2', 'data');
  const network = new ProxyNetwork(endpoints);
  const acked: string[] = [];
  let shim: ShimControl | undefined;
  let cluster: ChaosCluster;
  let client: Client;

  beforeAll(async () => {
    mkdirSync(disk, { recursive: true });
    mkdirSync(join(directory, 'broker-3'));
    if (host.canMount) execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=16m', 'naru-handover', disk]);
    if (host.shim !== undefined) shim = new ShimControl(host.shim, join(directory, 'broker-3'));
    await network.open(proxiedPorts);
    cluster = new ChaosCluster({
      directory,
      network,
      // Neither a lagging follower nor a session times out during the test, so only a handover lets writes continue.
      brokerSettings: {
        'replica.lag.time.max.ms': '600000',
        'session.timeout.ms': '20000',
        'replica.handover.timeout.ms': '2000',
        'leader.imbalance.check.interval.seconds': '1',
      },
      environmentOf: (name) => (name === 'broker-3' ? (shim?.environment ?? {}) : {}),
    });
    await cluster.start();
    await cluster.createTopic(topic, partitions.length, {});
    client = new Client({ bootstrapServers: cluster.bootstrapServers });
  }, 120_000);

  afterAll(async () => {
    await client?.close();
    await cluster?.close();
    keepLogs(directory);
    network.close();
    host.close();
    if (host.canMount) execFileSync('umount', [disk]);
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);

  /** The records are larger than a page, so that a full disk has no room for them. */
  async function writeToAll(): Promise<void> {
    const producer = client.producer({ 'delivery.timeout.ms': 60_000 });
    const write = async (partition: number): Promise<void> => {
      const key = `${partition}-${performance.now()}`;
      await producer.send({ topic, partition, key, value: 'x'.repeat(10_000) });
      acked.push(key);
    };
    await Promise.all(partitions.map(write));
    await producer.close();
  }

  const leaders = (): number[] => cluster.view.partitionsOf(topic).map(({ leader }) => leader);

  async function expectHandover(brokerId: number, begin: () => void, end: () => void): Promise<void> {
    await expect.poll(() => leaders().toSorted(), patient).toEqual([1, 2, 3]);
    await writeToAll();
    begin();
    try {
      await writeToAll();
      await expect.poll(leaders, patient).not.toContain(brokerId);
      await writeToAll();
    } finally {
      end();
    }
    await expect.poll(() => cluster.view.isFull(topic, partitions.length, 3), patient).toBe(true);
    expect(cluster.nodes.filter(({ isUp }) => !isUp).map(({ reason }) => reason)).toEqual([]);
  }

  const logOf = (name: string): string => readFileSync(join(directory, name, 'node.log'), 'utf8');

  test('its followers cannot reach it, while all reach the coordinators', async () => {
    const cut = (): void => {
      for (const follower of ['broker-2', 'broker-3']) network.cut(follower, 'broker-1');
    };
    await expectHandover(1, cut, () => network.heal());
    expect(logOf('broker-2')).toContain('gets no response from broker 1');
  }, 180_000);

  test.skipIf(!host.canMount)(
    'its disk is full',
    async () => {
      const filler = join(disk, 'filler');
      const fill = (): void => expect(() => writeFileSync(filler, Buffer.alloc(17 * 1_048_576))).toThrow('ENOSPC');
      await expectHandover(2, fill, () => rmSync(filler));
      expect(logOf('broker-2')).toContain('the disk of this broker is full');
    },
    180_000,
  );

  test.skipIf(host.shim === undefined)(
    'its syncs hang',
    async () => {
      const stall = (): void => shim?.setSyncs({ fails: false, delayMs: 4_000 });
      await expectHandover(3, stall, () => shim?.reset());
      expect(logOf('broker-3')).toContain('does not complete a sync');
    },
    180_000,
  );

  test('every acknowledged record can be read exactly once', async () => {
    const consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
    consumer.assign(partitions.map((partition) => ({ topic, partition })));
    const keys: string[] = [];
    while (keys.length < acked.length) for (const { key } of await consumer.poll(1_000)) keys.push(String(key));
    expect(keys.toSorted()).toEqual(acked.toSorted());
  }, 60_000);
});
