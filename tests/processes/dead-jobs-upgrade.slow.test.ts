import { UnrecoverableError, UnsupportedVersionError } from '@naru/client';
import { expect, test } from 'vitest';
import { isInHistory } from '../compatibility/release-code.ts';
import { releases } from '../compatibility/releases.ts';
import { startMixedNodes } from './mixed-nodes.ts';

const patience = { timeout: 60_000 };
const release = releases['0.4.0'];
/** The ids of the brokers that coordinate the group and lead its topic. */
const [coordinator, leader] = [1, 2];

test.skipIf(!isInHistory(release))(
  'dead jobs survive a mixed cluster and a downgrade to release 0.4.0',
  { timeout: 400_000 },
  async () => {
    const { client, run } = await startMixedNodes(release);
    // This creates the offsets topic while there is only one broker.
    await client.admin().listShareGroupOffsets('q').settled();
    await run(leader, 'earlier');
    await client
      .admin()
      .createTopics([{ name: 'q', assignments: [[leader]] }])
      .orThrow();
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
    expect(await admin.listShareGroupOffsets('q').settled()).toMatchObject([{ lag: 0n, counts: { dead: 5 } }]);

    await run(coordinator, 'current');
    await run(leader, 'current');
    isDown = false;
    expect(await admin.retryDeadJobs('q').settled()).toMatchObject([{ retried: 2 }]);
    await expect.poll(() => outcomes.slice(5), patience).toEqual(['new leader accepted', 'upgraded accepted']);
  },
);
