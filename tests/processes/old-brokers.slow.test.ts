import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, onTestFinished, test } from 'vitest';
import { checkOutRelease, isInHistory } from '../compatibility/release-code.ts';
import { base, type Release, releases } from '../compatibility/releases.ts';
import { freePortOffset } from '../harness/ports.ts';
import { run } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { RollingNodes } from './rolling-nodes.ts';

const old = releases['0.8.0'];
const step = 'upgrade every broker to 0.9.1 first, or stop the whole cluster';
const patiently = { timeout: 60_000, interval: 250 };

test.skipIf(![old, base].every(isInHistory))(
  'brokers of 0.8.0 never run beside current ones, which start on their data after a crash',
  { timeout: 400_000 },
  async () => {
    const nodes = new RollingNodes();
    onTestFinished(() => nodes.close());
    const offset = await freePortOffset(6, 3);
    const port = (first: number, id = 1): number => first + 10 * (id - 1) + offset;
    const commandOf = (release?: Release): string | undefined => release && join(checkOutRelease(release), 'bin/naru');
    const startCoordinator = (release?: Release): Promise<void> => {
      const settings = {
        'node.id': 1,
        'data.dir': `${nodes.folder}/coordinator`,
        'client.port': port(2181),
        'peer.port': port(2888),
        'metrics.port': port(9434),
        members: `1@localhost:${port(2888)}:${port(2181)}`,
      };
      return nodes.restart('coordinator', 1, settings, 'SIGKILL', commandOf(release));
    };
    const startBroker = (id: number, release?: Release): Promise<void> => {
      const settings = {
        'broker.id': id,
        'log.dirs': `${nodes.folder}/data-${id}`,
        listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
        'coordinator.connect': `localhost:${port(2181)}`,
        'metrics.port': port(9404, id),
      };
      return nodes.restart('broker', id, settings, 'SIGKILL', commandOf(release));
    };
    const outputOf = (id: number): string => readFileSync(join(nodes.folder, `broker-${id}/output.txt`), 'utf8');
    const connect = (): Client => new Client({ bootstrapServers: `localhost:${port(9092)}`, logger: false });

    // Otherwise each node would build the bundle of the release.
    await run(commandOf(old) as string, ['--version'], { timeoutMs: 120_000 });
    await Promise.all([startCoordinator(old), startBroker(1, old), startBroker(2, old)]);
    {
      await using client = connect();
      await createTopic(client, { name: 't', partitions: 1, replicationFactor: 2 });
      await client.producer().send({ topic: 't', value: 'a' });
      await nodes.stop('broker', 2);
      startBroker(2).catch(() => {});
      await expect.poll(() => outputOf(2), patiently).toContain(`is registered as broker 1; ${step}`);
      await client.producer().send({ topic: 't', value: 'b' });
      expect((await client.admin().describeCluster()).brokers).toHaveLength(1);
    }

    await nodes.kill('broker', 2);
    await startBroker(2, old);
    await Promise.all([nodes.kill('coordinator', 1), nodes.kill('broker', 1), nodes.kill('broker', 2)]);
    await Promise.all([startCoordinator(), startBroker(1), startBroker(2)]);
    await using client = connect();
    await client.producer().send({ topic: 't', value: 'c' });

    startBroker(3, old).catch(() => {});
    await expect.poll(() => outputOf(3), patiently).toContain(`cannot join this cluster; ${step}`);
    await nodes.kill('coordinator', 1);
    await startCoordinator(base);
    const logs = (): string => [1, 2].map((id) => readFileSync(join(nodes.folder, `data-${id}/node.log`))).join('');
    await expect.poll(logs, patiently).toContain('removed a broker of a release before 0.9.0');
    await client.producer().send({ topic: 't', value: 'd' });
    await expect.poll(async () => (await client.admin().describeCluster()).brokers, patiently).toHaveLength(2);

    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: 't', partition: 0 }]);
    const read: string[] = [];
    for await (const { value } of consumer) if (read.push(`${value}`) === 4) break;
    expect(read).toEqual([...'abcd']);
  },
);
