import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeProcess } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher } from '../harness/processes.ts';

const topic = 'events';
const partitions = [0, 1, 2].map((partition) => ({ topic, partition }));
const patiently = { timeout: 60_000, interval: 100 };

/** One coordinator and three brokers. `twin` is a second process with the id of broker 1, and is not started. */
async function startNodes() {
  const folder = mkdtempSync(join(tmpdir(), 'naru-replaced-'));
  const offset = await freePortOffset(4, 1);
  const port = (base: number, place = 1): number => base + 10 * (place - 1) + offset;
  const coordinator = new NodeProcess(folder, 'coordinator', {
    command: [launcher('naru'), 'coordinator'],
    settings: {
      'node.id': 1,
      'data.dir': 'data',
      'client.port': port(2181),
      'peer.port': port(2888),
      'metrics.port': port(9405),
      members: `1@localhost:${port(2888)}:${port(2181)}`,
    },
  });
  const brokerAt = (place: number, id = place) =>
    new NodeProcess(folder, `broker-at-${place}`, {
      command: [launcher('naru'), 'broker'],
      settings: {
        'broker.id': id,
        'log.dirs': 'data',
        listeners: `PLAINTEXT://localhost:${port(9092, place)}`,
        'coordinator.connect': `localhost:${port(2181)}`,
        'metrics.port': port(9404, place),
        'min.insync.replicas': 2,
      },
    });
  const [old, twin, others] = [brokerAt(1), brokerAt(4, 1), [brokerAt(2), brokerAt(3)]];
  const client = new Client({ bootstrapServers: [2, 3].map((id) => `localhost:${port(9092, id)}`), logger: false });
  onTestFinished(async () => {
    await Promise.all([client.close(), ...[coordinator, old, twin, ...others].map((node) => node.kill())]);
    rmSync(folder, { recursive: true, force: true });
  });
  await Promise.all([coordinator, old, ...others].map((node) => node.start()));
  const admin = client.admin();
  await admin.createTopics([{ name: topic, partitions: partitions.length, replicationFactor: 3 }]).orThrow();
  const values: string[] = [];
  return {
    old,
    twin,
    others,
    values,
    copyDisk: () => cpSync(join(old.directory, 'data'), join(twin.directory, 'data'), { recursive: true }),
    readinessOfOld: () => fetch(`http://localhost:${port(9404)}/readyz`),
    write: async (count: number) => {
      const added = Array.from({ length: count }, (_, n) => `${values.length + n}`);
      values.push(...added);
      await using producer = client.producer();
      await producer.sendMany(added.map((value, n) => ({ topic, partition: n % partitions.length, value })));
    },
    /** Waits until the old process has registered again, and all other registrations have expired. */
    untilOldIsAlone: async () => {
      await using direct = new Client({ bootstrapServers: `localhost:${port(9092)}`, logger: false });
      const brokers = async () => (await direct.admin().describeCluster()).brokers;
      await expect.poll(brokers, patiently).toMatchObject([{ id: 1, port: port(9092) }]);
    },
    /** Waits until the process at this place is registered as broker 1, and is in sync. */
    untilInSync: (place: number) =>
      vi.waitFor(async () => {
        const { brokers } = await admin.describeCluster();
        expect(brokers.find(({ id }) => id === 1)?.port).toBe(port(9092, place));
        const described = await admin.describeTopics([topic]);
        expect(described).toMatchObject([{ partitions: partitions.map(() => ({ isr: { length: 3 } })) }]);
      }, patiently),
    read: async () => {
      await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
      consumer.assign(partitions);
      const ends = await consumer.endOffsets(partitions);
      const count = ends.reduce((sum, { offset }) => sum + Number(offset), 0);
      const read: string[] = [];
      while (read.length < count) read.push(...(await consumer.poll(500)).map(({ value }) => `${value}`));
      return read.toSorted((a, b) => Number(a) - Number(b));
    },
  };
}

const outputOf = (node: NodeProcess): string => readFileSync(join(node.directory, 'output.txt'), 'utf8');

test('row 122: a replaced broker that wakes up first after a crash of all brokers erases no record', async () => {
  const { old, twin, others, values, write, read, untilInSync, untilOldIsAlone } = await startNodes();
  await write(60);
  old.signal('SIGSTOP');
  await twin.start();
  await untilInSync(4);
  await write(90);
  await Promise.all([twin, ...others].map((node) => node.kill()));
  old.signal('SIGCONT');
  await untilOldIsAlone();
  await Promise.all(others.map((node) => node.start()));
  await untilInSync(1);
  expect(await read()).toEqual(values);
}, 180_000);

test('row 122: a copy of a disk expels only a broker that does not respond, which then returns', async () => {
  const { old, twin, values, write, read, untilInSync, copyDisk, readinessOfOld } = await startNodes();
  await write(60);
  old.signal('SIGSTOP');
  copyDisk();
  old.signal('SIGCONT');
  const started = twin.start();
  await vi.waitFor(() => expect(outputOf(twin)).toContain('with a copy of this data directory'), patiently);
  expect((await readinessOfOld()).status).toBe(200);

  old.signal('SIGSTOP');
  await started;
  old.signal('SIGCONT');
  await vi.waitFor(async () => {
    const response = await readinessOfOld();
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('is in use by a broker')]);
  }, patiently);
  await twin.stop();
  await untilInSync(1);
  await write(30);
  expect(await read()).toEqual(values);
}, 180_000);
