import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { expect, test, vi } from 'vitest';
import { NodeProcess, type Settings } from '../harness/node-process.ts';
import { freePort } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';
import { DiskImage, fileSystems } from './cluster/disk-image.ts';

const mebibyte = 1_048_576;
const valueBytes = 100_000;
const timeout = 280_000;
const patiently = { timeout: 60_000, interval: 200 };

/** The playbook's layout and settings: each disk has a coordinator and two brokers, with their log files. */
async function createNodes(directory: string, disks: readonly DiskImage[]) {
  const node = (kind: string, id: number, settingsAt: (home: string) => Settings): NodeProcess => {
    const host = (id - 1) % disks.length;
    const settings = { ...settingsAt(join(disks[host]?.path as string, `${kind}-${id}`)), 'host.id': `host-${host}` };
    return new NodeProcess(directory, `${kind}-${id}`, { command: [launcher('naru'), kind, '--supervised'], settings });
  };
  const quorum = await Promise.all(disks.map(async () => ({ client: await freePort(), peer: await freePort() })));
  const servers = await Promise.all([...disks, ...disks].map(async () => `127.0.0.1:${await freePort()}`));
  const coordinators = quorum.map(({ client, peer }, i) =>
    node('coordinator', i + 1, (home) => ({
      'node.id': i + 1,
      'data.dir': home,
      'listen.host': '127.0.0.1',
      'client.port': client,
      'peer.port': peer,
      members: quorum.map((ports, n) => `${n + 1}@127.0.0.1:${ports.peer}:${ports.client}`).join(),
    })),
  );
  const brokers = servers.map((address, i) =>
    node('broker', i + 1, (home) => ({
      'broker.id': i + 1,
      'log.dirs': home,
      listeners: `PLAINTEXT://${address}`,
      'coordinator.connect': quorum.map(({ client }) => `127.0.0.1:${client}`).join(),
      'default.replication.factor': disks.length,
      'min.insync.replicas': Math.min(2, disks.length),
    })),
  );
  return { coordinators, brokers, nodes: [...coordinators, ...brokers], servers: servers.join() };
}

/** Sends until it is disposed of, or until the time limit of the test. */
function flood(client: Client) {
  const producer = client.producer({ 'request.timeout.ms': 5_000, 'delivery.timeout.ms': 10_000 });
  const value = new Uint8Array(valueBytes);
  const state = { acked: 0, endMs: performance.now() + timeout };
  const senders = Array.from({ length: 4 }, async (_, partition) => {
    while (performance.now() < state.endMs) {
      await producer.send({ topic: 'clicks', partition, value }).then(
        () => state.acked++,
        () => {},
      );
      await delay(100);
    }
  });
  return {
    state,
    [Symbol.asyncDispose]: async () => {
      state.endMs = 0;
      await Promise.all(senders);
    },
  };
}

async function expectOrders(client: Client, count: number): Promise<void> {
  await using consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
  consumer.assign([{ topic: 'orders', partition: 0 }]);
  const values: string[] = [];
  await vi.waitFor(async () => {
    for (const { value } of await consumer.poll(500)) values.push(Buffer.from(value ?? []).toString());
    expect(values).toEqual(Array.from({ length: count }, (_, i) => `order ${i}`));
  }, patiently);
}

test.for(fileSystems)(
  'a producer fills %s disks three times while nodes restart, and the cluster recovers whenever records expire',
  { timeout },
  async (fileSystem, { annotate, skip }) => {
    skip(!DiskImage.isAvailable(fileSystem));
    await using stack = new AsyncDisposableStack();
    const directory = stack.adopt(mkdtempSync(join(tmpdir(), 'naru-full-')), (path) =>
      rmSync(path, { recursive: true }),
    );
    const disks = [1, 2, 3].map(() => stack.use(new DiskImage(64 * mebibyte, fileSystem)));
    // The default of log.dir.min.free.bytes follows the size of the file system, and the smallest XFS is larger.
    const minFreeBytes = (fileSystem === 'xfs' ? 8 : 4) * mebibyte;
    const { coordinators, brokers, nodes, servers } = await createNodes(directory, disks);
    for (const node of nodes) stack.defer(() => node.kill());
    await Promise.all(nodes.map((node) => node.start()));
    const client = stack.use(new Client({ 'bootstrap.servers': servers }));
    const [admin, orders] = [client.admin(), client.producer()];
    const retain = (ms: number) =>
      admin
        .incrementalAlterConfigs([{ resource: { type: 'topic', name: 'clicks' }, set: { 'retention.ms': ms } }])
        .orThrow();
    await admin.createTopics([{ name: 'clicks', partitions: 4 }, { name: 'orders' }]).orThrow();
    await orders.send({ topic: 'orders', value: 'order 0' });
    const { state } = stack.use(flood(client));

    for (const [round, victims] of [brokers.slice(0, 1), coordinators, nodes].entries()) {
      await vi.waitFor(async () => {
        const { acked } = state;
        await delay(3_000);
        expect(state.acked).toBe(acked);
        expect(Math.min(...disks.map(({ freeBytes }) => freeBytes))).toBeLessThan(minFreeBytes);
      }, patiently);
      if (round === 0) {
        const { stdout } = await runTool('naru', ['doctor', '--bootstrap-server', servers]);
        expect(stdout.replace(/\s+/g, ' ')).toMatch(/growth in the last \d+ min: clicks/);
      }
      await Promise.all(victims.map((node) => node.kill()));
      // In the later rounds, another program also takes the space that the brokers have left, and keeps it.
      if (round > 0) for (const disk of disks) disk.fill();
      await Promise.all(victims.map((node) => node.start()));
      await expectOrders(client, round + 1);
      await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: BigInt(round) }]).orThrow();

      const [{ acked }, expiredMs] = [state, performance.now()];
      await retain(3_000);
      await orders.send({ topic: 'orders', value: `order ${round + 1}` });
      await vi.waitUntil(() => state.acked > acked, patiently);
      await annotate(`writes resumed ${Math.round(performance.now() - expiredMs)} ms after the records had expired`);
      // The producer takes the freed space at once, so the disks need not all have it at the same time.
      await vi.waitUntil(() => (state.acked - acked) * valueBytes > 2 * minFreeBytes, patiently);
      await vi.waitFor(async () => {
        const topics = await admin.describeTopics(['clicks', 'orders', '__consumer_offsets']).orThrow();
        expect(
          topics.filter((topic) => !('partitions' in topic) || topic.partitions.some(({ isr }) => isr.length < 3)),
        ).toEqual([]);
      }, patiently);
      await retain(-1);
      expect(nodes.filter(({ isUp }) => !isUp).map(({ name, reason }) => `${name} ${reason}`)).toEqual([]);
    }
    await expectOrders(client, 4);
  },
);

test.for(fileSystems)(
  'the nodes of a host restart on %s that is filled again before every start, and can then delete a topic',
  { timeout },
  async (fileSystem, { skip }) => {
    skip(!DiskImage.isAvailable(fileSystem));
    await using stack = new AsyncDisposableStack();
    const directory = stack.adopt(mkdtempSync(join(tmpdir(), 'naru-full-')), (path) =>
      rmSync(path, { recursive: true }),
    );
    const disk = stack.use(new DiskImage(128 * mebibyte, fileSystem));
    const { nodes, servers } = await createNodes(directory, [disk]);
    for (const node of nodes) stack.defer(() => node.kill());
    await Promise.all(nodes.map((node) => node.start()));
    const client = stack.use(new Client({ 'bootstrap.servers': servers }));
    const [admin, producer, partitions] = [client.admin(), client.producer(), 40];
    await admin.createTopics([{ name: 'clicks', partitions }, { name: 'orders' }]).orThrow();
    await producer.send({ topic: 'orders', value: 'order 0' });
    for (let partition = 0; partition < partitions; partition++)
      await producer.send({ topic: 'clicks', partition, value: new Uint8Array(700_000) });
    const hasReserve = ({ name }: NodeProcess) => statSync(join(disk.path, name, '.lock/reserve')).size > mebibyte;
    await vi.waitUntil(() => nodes.every(hasReserve), patiently);

    for (const end of ['kill', 'stop', 'kill', 'kill', 'stop', 'kill'] as const) {
      for (const node of nodes.toReversed()) await node[end]();
      disk.fill();
      await Promise.all(nodes.map((node) => node.start()));
      await expectOrders(client, 1);
    }
    await admin.deleteTopics(['clicks']).orThrow();
    await producer.send({ topic: 'orders', value: 'order 1' });
    await expectOrders(client, 2);
  },
);
