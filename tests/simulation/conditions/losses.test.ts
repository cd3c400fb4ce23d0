import { Client, UnrecoverableError } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { reportFindings } from '../../../services/cli/src/doctor/report-findings.ts';
import { testSeeds } from '../../harness/test-seeds.ts';
import { LossStage, place } from './loss-stage.ts';

test('retention is counted once for groups without members, through crashes and a power loss', async () => {
  const stage = await LossStage.start(3);
  const { cluster } = stage;
  await stage.produce(1_000);
  await stage.commit('billing', 100);
  await stage.commit('done', 1_000);
  await stage.startQueue('mailers', 10);
  await stage.configure({ 'retention.ms': 1_000 });
  await cluster.sim.runUntil(() => cluster.logOf(1, place.topic)?.logStartOffset === 1_000, 120_000);
  // The coordinator fails before it has counted.
  const coordinator = cluster.leaderOf('__consumer_offsets', 0) as number;
  cluster.crashBroker(coordinator);
  await cluster.restartBroker(coordinator);
  await stage.lost('billing');
  expect(await stage.lost('billing', 'mailers', 'done')).toEqual([900, 990, 0]);
  expect(await stage.reported()).toEqual([
    expect.stringMatching(/mailers has lost 990 .*billing has lost 900 .*orders-0/),
  ]);
  await stage.run(stage.admin.clearGroupLosses('billing'));
  cluster.losePowerOfAll();
  await cluster.restartAll();
  await stage.lost('billing');
  expect(await stage.lost('billing', 'mailers')).toEqual([0, 990]);
});

describe('the condition', () => {
  const ends: Record<string, (stage: LossStage) => Promise<unknown>> = {
    'the losses are cleared': ({ admin }) => admin.clearGroupLosses('g'),
    'the group is deleted and created again': async ({ admin }) => {
      await admin.deleteGroups(['g']).orThrow();
      await admin.alterGroupOffsets('g', [{ ...place, offset: 10n }]).orThrow();
    },
    'the offsets are deleted': ({ admin }) => admin.deleteGroupOffsets('g', [place]).orThrow(),
    'the topic is deleted': ({ admin }) => admin.deleteTopics([place.topic]).orThrow(),
  };

  async function withLoss(): Promise<LossStage> {
    const stage = await LossStage.start();
    await stage.produce(10);
    await stage.commit('g', 4);
    await stage.deleteBefore(5);
    await stage.commit('g', 10);
    expect([await stage.lost('g'), await stage.reported()]).toEqual([[1], [expect.stringContaining('g has lost 1 ')]]);
    return stage;
  }

  test.for(Object.entries(ends))('outlasts a reset, and ends when %s', async ([, end]) => {
    const stage = await withLoss();
    await stage.run(end(stage));
    expect([await stage.lost('g'), await stage.reported()]).toEqual([[0], []]);
  });

  test('ends after a day, while the count remains', async () => {
    const stage = await withLoss();
    const reportsAfter = async (hours: number): Promise<number> => {
      for (const name of ['b1', 'c1']) stage.cluster.node(name).setWallOffset(hours * 3_600_000);
      expect(await stage.lost('g')).toEqual([1]);
      return (await stage.reported()).length;
    };
    expect([await reportsAfter(23), await reportsAfter(25)]).toEqual([1, 0]);
  });
});

describe.for(['classic', 'consumer'] as const)('a member of a %s group', (groupProtocol) => {
  /** The member has committed 10 records, has fetched 10 more, and is paused before the last 30. */
  async function pausedMember() {
    const stage = await LossStage.start();
    await stage.produce(20);
    await stage.commit('g', 10);
    const options = { groupId: 'g', groupProtocol, enableAutoCommit: false, autoOffsetReset: 'earliest' } as const;
    const consumer = stage.client.consumer(options);
    consumer.subscribe([place.topic]);
    expect(await stage.run(consumer.poll(20_000))).toHaveLength(10);
    consumer.pause([place]);
    await stage.cluster.sim.runFor(2_000);
    await stage.produce(30);
    return { stage, consumer };
  }

  test('loses only what it had not fetched, although it commits past the gap at once', async () => {
    const { stage, consumer } = await pausedMember();
    await stage.deleteBefore(30);
    await stage.deleteBefore(45);
    // The seek drops the records of the fetch that was waiting when the member paused.
    consumer.seek(place, 20n);
    consumer.resume([place]);
    expect(await stage.run(consumer.poll(20_000))).toHaveLength(5);
    await stage.run(consumer.commitSync());
    expect(await stage.lost('g')).toEqual([25]);
  });

  test('loses nothing if it commits after the deletion what it had fetched before', async () => {
    const { stage, consumer } = await pausedMember();
    await stage.deleteBefore(20);
    expect(await stage.lost('g')).toEqual([0]);
    await stage.run(consumer.commitSync());
    await stage.cluster.sim.runFor(30_000);
    expect(await stage.lost('g')).toEqual([0]);
  });

  test('is reported if it neither fetches nor commits', async () => {
    const { stage } = await pausedMember();
    await stage.deleteBefore(50);
    await stage.cluster.sim.runFor(30_000);
    expect(await stage.lost('g')).toEqual([40]);
  });
});

test('a reset to deleted offsets is no loss, also for the next coordinator', async () => {
  const stage = await LossStage.start();
  await stage.produce(10);
  await stage.deleteBefore(6);
  await stage.commit('g', 0);
  await stage.startQueue('queue', 0);
  expect(await stage.lost('g', 'queue')).toEqual([0, 0]);
  stage.cluster.crashBroker(1);
  await stage.cluster.restartBroker(1);
  await stage.deleteBefore(8);
  expect(await stage.lost('g', 'queue')).toEqual([2, 2]);
});

test('records that compaction has replaced are no loss', async () => {
  const stage = await LossStage.start();
  await stage.configure({ 'cleanup.policy': 'compact,delete', 'segment.ms': 1_000, 'min.cleanable.dirty.ratio': 0 });
  await stage.commit('g', 0);
  await stage.startQueue('queue', 0);
  for (const key of 'aabc') {
    await stage.produce(10, key);
    expect(await stage.lost('g', 'queue')).toEqual([0, 0]);
  }
  await stage.deleteBefore(30);
  expect(await stage.lost('g', 'queue')).toEqual([2, 2]);
});

const seeds = testSeeds([1, 2, 3]);

test.for(seeds)(
  'among transactions, the loss is what a read_committed consumer had received: seed %i',
  async (seed) => {
    const stage = await LossStage.start(1, seed);
    const { client, cluster } = stage;
    const below = (end: number): number => cluster.client.runtime.random.nextInt(end);
    const write = async (transactionalId: string): Promise<void> => {
      const producer = client.producer({ transactionalId });
      for (let i = 0; i < 6; i++) {
        const transaction = await producer.transaction();
        await transaction.sendMany(Array.from({ length: 1 + below(3) }, () => ({ ...place, value: 'x' })));
        await (below(3) === 0 ? transaction.abort() : transaction.commit());
      }
    };
    await stage.run(Promise.all(['a', 'b'].map(write)));
    await cluster.sim.runFor(1_000);
    const consumer = client.consumer({ isolationLevel: 'read_committed', autoOffsetReset: 'earliest' });
    consumer.assign([place]);
    const offsets = (await stage.run(consumer.poll(5_000))).map(({ offset }) => Number(offset));
    const end = cluster.logOf(1, place.topic)?.logEndOffset as number;
    const positions = [0, below(end), below(end), (offsets.at(-1) as number) + 1];
    for (const position of positions) {
      await stage.commit(`consumers-${position}`, position);
      await stage.startQueue(`queue-${position}`, position);
    }
    await stage.deleteBefore(end);
    const unread = positions.map((position) => offsets.filter((offset) => offset >= position).length);
    for (const kind of ['consumers', 'queue']) {
      expect(await stage.lost(...positions.map((position) => `${kind}-${position}`))).toEqual(unread);
    }
  },
);

test('jobs without a letter are reported until they are retried, also without members', async () => {
  const stage = await LossStage.start();
  const { client, cluster, admin } = stage;
  await cluster.createTopic('letters', 1, 1);
  await stage.produce(7);
  const fail = ({ offset }: { readonly offset: bigint }): never => {
    throw offset < 2n ? new UnrecoverableError('invalid') : new Error('down');
  };
  const options = { topics: [place.topic], retry: { backoffMs: 1 } };
  const workers = [
    client.worker({ ...options, groupId: 'g' }, fail),
    client.worker({ ...options, groupId: 'careful', deadLetter: 'letters' }, fail),
  ];
  await cluster.sim.runFor(10_000);
  await stage.run(Promise.all(workers.map((worker) => worker.close())));
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  const reported = (): Promise<string[]> => stage.lost('g').then(() => stage.reported('jobs-discarded'));
  expect(await reported()).toEqual(['group g has discarded 7 jobs of orders-0 without a dead letter']);
  await stage.run(admin.retryDeadJobs('g', { ...place, offsets: [3n] }).orThrow());
  expect(await reported()).toEqual([expect.stringContaining(' 6 jobs')]);
  await stage.run(admin.retryDeadJobs('g').orThrow());
  expect(await reported()).toEqual([]);
  await stage.deleteBefore(7);
  expect(await stage.lost('g', 'careful')).toEqual([7, 0]);
});

test("with Kafka's protocol, only a job without a letter is discarded, which the doctor notes", async () => {
  const stage = await LossStage.start();
  const { cluster, admin } = stage;
  for (const topic of ['letters', 'dlq.both']) await cluster.createTopic(topic, 1, 1);
  const changes = [
    { resource: { type: 'topic', name: 'dlq.both' }, set: { 'errors.deadletterqueue.group.enable': true } },
    { resource: { type: 'group', name: 'both' }, set: { 'errors.deadletterqueue.topic.name': 'dlq.both' } },
  ] as const;
  await stage.run(admin.incrementalAlterConfigs(changes).orThrow());
  await stage.produce(3);
  const { runtime } = cluster.client;
  const client = new Client({ bootstrapServers: 'b1:9092', runtime, protocol: 'kafka', logger: false });
  for (const groupId of ['plain', 'careful', 'both']) {
    await stage.startQueue(groupId, 0);
    const options = { groupId, topics: [place.topic], ...(groupId !== 'plain' && { deadLetter: 'letters' }) };
    client.worker(options, () => Promise.reject(new UnrecoverableError('invalid')));
  }
  await cluster.sim.runFor(20_000);
  const ends = ['letters', 'dlq.both'].map((topic) => ({ topic, partition: 0, spec: 'latest' }) as const);
  expect(await stage.run(admin.listOffsets(ends))).toMatchObject([{ offset: 6n }, { offset: 3n }]);
  const { nodes } = await stage.run(admin.describeConditions({ broker: 1 }));
  expect(reportFindings([{ node: 'broker 1', conditions: nodes[0]?.conditions ?? [] }], '')).toMatchObject([
    { severity: 'note', what: 'broker 1 reports: group plain has discarded 3 jobs of orders-0 without a dead letter' },
  ]);
});
