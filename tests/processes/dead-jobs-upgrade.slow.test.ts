import { join } from 'node:path';
import { Client, UnrecoverableError, UnsupportedVersionError } from '@naru/client';
import { expect, onTestFinished, test } from 'vitest';
import { checkOutRelease, isInHistory } from '../compatibility/release-code.ts';
import { releases } from '../compatibility/releases.ts';
import { freePortOffset } from '../harness/ports.ts';
import { RollingNodes } from './rolling-nodes.ts';

const patience = { timeout: 60_000 };
const release = releases['0.4.0'];
/** The ids of the brokers that coordinate the group and lead its topic. */
const [coordinator, leader] = [1, 2];

async function startNodes(): Promise<{
  client: Client;
  run: (id: number, code: 'earlier' | 'current') => Promise<unknown>;
}> {
  const nodes = new RollingNodes();
  onTestFinished(() => nodes.close());
  const offset = await freePortOffset(6, 3);
  const port = (base: number, id = 1): number => base + 10 * (id - 1) + offset;
  const earlier = join(checkOutRelease(release), 'bin/naru');
  await nodes.restart('coordinator', 1, {
    'node.id': 1,
    'data.dir': `${nodes.folder}/coordinator`,
    'client.port': port(2181),
    'peer.port': port(2888),
    'metrics.port': port(9434),
    members: `1@localhost:${port(2888)}:${port(2181)}`,
  });
  const run = async (id: number, code: 'earlier' | 'current'): Promise<unknown> => {
    const settings = {
      'broker.id': id,
      'log.dirs': `${nodes.folder}/broker-${id}`,
      listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
      'coordinator.connect': `localhost:${port(2181)}`,
      'metrics.port': port(9404, id),
      'min.insync.replicas': 1,
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 1,
    };
    await nodes.stop('broker', id);
    return nodes.restart('broker', id, settings, 'SIGTERM', code === 'earlier' ? earlier : undefined);
  };
  await run(coordinator, 'earlier');
  const client = new Client({ bootstrapServers: `localhost:${port(9092)}`, logger: false });
  onTestFinished(() => client.close());
  // This creates the offsets topic while there is only one broker.
  await client.admin().listShareGroupOffsets('q');
  await run(leader, 'earlier');
  await client
    .admin()
    .createTopics([{ name: 'q', assignments: [[leader]] }])
    .orThrow();
  return { client, run };
}

test.skipIf(!isInHistory(release))(
  'dead jobs survive a mixed cluster and a downgrade to release 0.4.0',
  { timeout: 400_000 },
  async () => {
    const { client, run } = await startNodes();
    const admin = client.admin();
    const outcomes: string[] = [];
    let isDown = true;
    const onSettled = ({ value }: { value: unknown }, outcome: string): unknown => outcomes.push(`${value} ${outcome}`);
    client.worker({ groupId: 'q', topics: ['q'], onSettled }, () => {
      if (isDown) throw new UnrecoverableError('the job fails');
    });
    const kill = async (value: string): Promise<void> => {
      await client.producer().send({ topic: 'q', value });
      await expect.poll(() => outcomes, patience).toContain(`${value} rejected`);
    };
    const dead = async (): Promise<string[]> =>
      (await admin.listDeadJobs('q', { includeRecords: true })).map(({ record }) => `${record?.value}`);

    await kill('before');
    await run(leader, 'current');
    await kill('new leader');
    await expect(dead()).rejects.toThrow(UnsupportedVersionError);
    await run(coordinator, 'current');
    await kill('upgraded');
    expect(await dead()).toEqual(['new leader', 'upgraded']);

    await run(leader, 'earlier');
    await kill('old leader');
    await expect(dead()).rejects.toThrow(UnsupportedVersionError);
    await run(coordinator, 'earlier');
    await kill('downgraded');
    expect(await admin.listShareGroupOffsets('q')).toMatchObject([{ lag: 0n, counts: { dead: 5 } }]);

    await run(coordinator, 'current');
    await run(leader, 'current');
    isDown = false;
    expect(await admin.retryDeadJobs('q')).toMatchObject([{ retried: 2 }]);
    await expect.poll(() => outcomes.slice(5), patience).toEqual(['new leader accepted', 'upgraded accepted']);
  },
);
