// Release 0.3.0 lacks the exports for queues.
import * as naru from '@naru/client';
import { startCluster } from '@naru/testing';
import { run } from '../../../harness/processes.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Code } from '../probe.ts';

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'succeeds',
    ({ name }) => name,
  );

/** Observes what scripts rely on when they clean up, and when they check a cluster whose worker has rejected a job. */
export default async function observe(_: unknown, { root }: Code): Promise<object> {
  const observed: Record<string, unknown> = {};
  for (const protocol of ['naru', 'kafka'] as const) {
    await using cluster = await startCluster({ brokers: 1 });
    const { bootstrapServers } = cluster;
    await using client = new naru.Client({ bootstrapServers, protocol });
    const admin = client.admin();
    const topics = ['twice', 'gone', 'jobs', 'letters', 'old'];
    await admin.createTopics(topics.map((name) => ({ name, partitions: 1 }))).orThrow();
    observed[`${protocol}: delete a topic that is named twice`] = await outcomeOf(
      admin.deleteTopics(['twice', 'twice']).orThrow(),
    );

    // The second offset keeps the group in existence.
    const offsets = ['gone', 'jobs'].map((topic) => ({ topic, partition: 0, offset: 0n }));
    await admin.alterGroupOffsets('readers', offsets).orThrow();
    await admin.deleteTopics(['gone']).orThrow();
    await until(async () => (await admin.listGroupOffsets('readers')).length === 1);
    observed[`${protocol}: delete the offsets of a deleted topic`] = await outcomeOf(
      admin.deleteGroupOffsets('readers', [{ topic: 'gone', partition: 0 }]).orThrow(),
    );

    await client.producer().send({ topic: 'old', value: 'x', timestamp: 1_000 });
    const [described] = await admin.describeProducers([{ topic: 'old', partition: 0 }]).orThrow();
    observed[`${protocol}: last timestamp of a producer`] =
      described?.producers[0]?.lastActiveAt.getTime() === 1_000 ? 'from the log' : 'from a clock';

    await outcomeOf(admin.deleteTopics(['old'], { validateOnly: true }).orThrow());
    observed[`${protocol}: a topic outlasts a deletion with validateOnly`] = (await admin.listTopics()).some(
      ({ name }) => name === 'old',
    );

    if (client.worker === undefined) continue;
    await client.producer().send({ topic: 'jobs', value: 'invalid' });
    await rejectJob(client, 'with-letter', { deadLetter: 'letters' });
    await rejectJob(client, 'without-letter', {});
    await using observer = new naru.Client({ bootstrapServers });
    const lossesOf = async (groupId: string) => (await observer.admin().listGroupLosses?.(groupId))?.length;
    // A release that counts losses has seen the first job when it reports the second.
    await until(async () => (await lossesOf('without-letter')) !== 0);
    observed[`${protocol}: losses after a rejection with a letter`] = (await lossesOf('with-letter')) ?? 0;
    const { status } = await run(`${root}/bin/naru`, ['doctor', '--bootstrap-server', bootstrapServers]);
    observed[`${protocol}: status of the doctor after a rejection`] = status;
  }
  return observed;
}

async function rejectJob(client: naru.Client, groupId: string, options: object): Promise<void> {
  const admin = client.admin();
  const set = { 'share.auto.offset.reset': 'earliest' };
  await admin.incrementalAlterConfigs([{ resource: { type: 'group', name: groupId }, set }]).orThrow();
  let hasRun = false;
  await using _worker = client.worker({ groupId, topics: ['jobs'], ...options }, async () => {
    hasRun = true;
    throw new naru.UnrecoverableError('invalid');
  });
  await until(async () => hasRun && (await admin.listShareGroupOffsets(groupId))[0]?.startOffset === 1n);
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  if (!(await waitUntil(condition, 60_000, 50))) throw new Error(`this did not become true: ${condition}`);
}
