import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { compareClusters } from '../../../services/connect/src/verify/clusters.ts';
import type { ClusterOptions } from '../../../services/connect/src/verify/comparison.ts';
import { runTool } from '../../harness/processes.ts';
import { createTopic } from '../../harness/topics.ts';
import { Fixture, numbers } from '../tasks/fixture.ts';
import { observed } from './options.ts';

const fixture = new Fixture();
const timestamp = Date.now();
const compact = { 'cleanup.policy': 'compact' };
const partitions = Number(process.env.NARU_VERIFY_CASES ?? 60);

type Item = {
  readonly key?: string;
  readonly value: string | null;
  readonly timestamp?: number;
  readonly partition?: number;
};
type Items = Iterable<Item | string>;

async function write(topic: string, items: Items): Promise<void> {
  await using producer = fixture.cluster.client.producer();
  const records = [...items].map((one) => (typeof one === 'string' ? { key: one.toLowerCase(), value: one } : one));
  await producer.sendMany(records.map((record) => ({ topic, timestamp, ...record })));
}

async function create(topic: string, source: Items, copy: Items, configs = {}, count = 1): Promise<void> {
  for (const [name, items] of [
    [topic, source],
    [`copy.${topic}`, copy],
  ] as const) {
    await createTopic(fixture.cluster.client, { name, partitions: count, configs });
    await write(name, items);
  }
}

async function compare(
  topic: string,
  settings: Partial<ClusterOptions> = {},
  onPause?: () => Promise<unknown>,
): Promise<string[]> {
  const options = observed(onPause);
  const selection = { isTopic: (name: string) => name === topic, isGroup: () => true, prefix: 'copy.' };
  const { client } = fixture.cluster;
  await compareClusters(client, client, {
    ...options,
    ...selection,
    isMoved: false,
    allowsExtra: false,
    keysMax: 100,
    ...settings,
  });
  return [...options.differences, ...options.omissions];
}

const admin = () => fixture.cluster.client.admin();
const trim = (topic: string, before: number) =>
  admin()
    .deleteRecords([{ topic, partition: 0, beforeOffset: BigInt(before) }])
    .orThrow();

it.each(['delete', 'compact'])(
  'finds exactly the unequal ones of generated partitions with the policy %s',
  async (policy) => {
    const parts = {
      key: fc.constantFrom('', 'a', 'b', `${'k'.repeat(70)}1`, `${'k'.repeat(70)}2`),
      value: fc.constantFrom(null, '', 'x'),
      timestamp: fc.constantFrom(timestamp, timestamp + 1),
      headers: fc.constantFrom({}, { h: '' }, { h: null }, { i: '' }),
    };
    const edit = fc.tuple(fc.nat(9), fc.nat(2), fc.array(fc.record(parts, { requiredKeys: [] }), { maxLength: 1 }));
    const cases = fc
      .sample(fc.tuple(fc.array(fc.record(parts), { minLength: 1 }), edit), { seed: 1, numRuns: partitions })
      .map(([items, [at, removed, added]], partition) => {
        const source = items.map((item) => ({ ...item, partition }));
        const changed = added.map((change) => ({ ...source[at % source.length]!, ...change }));
        return { partition, source, copy: source.toSpliced(at, removed, ...changed) };
      });
    const contentOf = (items: Item[]): unknown =>
      policy === 'delete'
        ? items
        : new Map([...new Map(items.map((one) => [one.key, one]))].filter(([, one]) => one.value !== null));
    const unequal = cases.filter(({ source, copy }) => !isDeepStrictEqual(contentOf(source), contentOf(copy)));
    expect([0, partitions]).not.toContain(unequal.length);
    await create(
      policy,
      cases.flatMap(({ source }) => source),
      cases.flatMap(({ copy }) => copy),
      { 'cleanup.policy': policy },
      partitions,
    );
    const named = (await compare(policy, { keysMax: 2 })).map((text) => text.split(':')[0]);
    expect(new Set(named)).toEqual(new Set(unequal.map(({ partition }) => `${policy}-${partition}`)));
  },
);

it('names each difference, and continues after long gaps', async () => {
  const all = numbers(30_000);
  await create('gaps', all, [
    ...all.slice(0, 12_005),
    ...all.slice(24_000, 25_000),
    '24999',
    ...all.slice(25_000, 29_998),
    { key: '29998', value: '' },
    '29999',
  ]);
  await trim('gaps', 12_000);
  expect(await compare('gaps')).toEqual([
    'gaps-0: the copy lacks 11995 records from offset 12005 (key "12005")',
    'gaps-0: only the copy has the record at offset 13005 (key "24999")',
    'gaps-0: the record at offset 29998 (key "29998") and offset 18004 of the copy differ in the value',
  ]);
  expect(await compare('gaps', { allowsExtra: true })).toHaveLength(2);
});

it.each([
  ['twins', 'aaaab', 2],
  ['only-twins', 'aaaa', 2],
  ['cycle', 'abcabcabcd', 4],
  ['only-cycle', 'abcabcabc', 4],
  ['emptied', 'abc', 3],
])('accepts the older records of the copy of %s', async (topic, items, before) => {
  await create(topic, items, items);
  await trim(topic, before);
  expect(await compare(topic)).toEqual([]);
});

it.each([
  ['late', 'abc', 'a', {}],
  ['late-keys', 'Aabc', 'a', compact],
])('waits for the copy of %s while the source grows', async (topic, source, copy, configs) => {
  await create(topic, source, copy, configs);
  expect((await compare(topic)).join()).toContain('the copy lacks');
  const pending = [...'bc'];
  const advance = async (): Promise<void> => {
    await write(topic, 'C');
    await write(`copy.${topic}`, pending.splice(0, 1));
  };
  expect(await compare(topic, {}, advance)).toEqual([]);
});

it.each([
  ['offsets', {}, ['ahead', 'behind', 'none']],
  ['key-offsets', { 'cleanup.policy': 'compact,delete' }, ['ahead', 'none']],
])('relates the groups of %s by their records', async (topic, configs, wrong) => {
  await create(topic, 'wxyabcd', 'yabcd', configs);
  await trim(topic, 3);
  for (const [group, offsets] of Object.entries({
    ahead: [5, 4],
    behind: [5, 2],
    end: [7, 5],
    none: [5],
    same: [5, 3],
  })) {
    for (const [side, offset] of offsets.entries()) {
      await admin()
        .alterGroupOffsets(group, [
          { topic: side === 0 ? topic : `copy.${topic}`, partition: 0, offset: BigInt(offset) },
        ])
        .orThrow();
    }
  }
  const groupsOf = (texts: string[]) => texts.map((text) => /^group (\w+)/.exec(text)?.[1] ?? text).sort();
  expect(groupsOf(await compare(topic))).toEqual(wrong);
  await write(`copy.${topic}`, [{ key: 'a', value: 'new', timestamp: timestamp + 1 }]);
  expect(groupsOf(await compare(topic, { isMoved: true }))).toEqual(wrong.slice(1));
});

it('reports topics, partitions and settings, and fails if nothing can be compared', async () => {
  const { client, brokers } = fixture.cluster;
  for (const name of ['shape-a', 'shape-b'])
    await createTopic(client, { name, partitions: 2, configs: { 'retention.ms': -1 } });
  await createTopic(client, { name: 'copy.shape-a', partitions: 1 });
  const servers = ['--source', brokers.bootstrapServers, '--target', brokers.bootstrapServers];
  const verify = (flags: string) => runTool('naru', ['verify', ...servers, ...flags.split(' ')]);
  expect(await verify('--prefix copy. --topics shape-.{1,2} --max-differences 3')).toMatchObject({
    status: 1,
    stdout: `difference: shape-a: the number of partitions is 2, and 1 in the copy
difference: shape-a: retention.ms is -1, and 604800000 in the copy, which keeps fewer records
difference: shape-b: the target has no topic copy.shape-b
Differences: at least 3 (stopped at --max-differences)
`,
  });
  expect(await verify('--table t')).toMatchObject({ status: 1, stderr: expect.stringContaining('only to databases') });
  await expect(compare('shape-a', { prefix: '' })).rejects.toThrow('the same cluster');
  await expect(compare('absent')).rejects.toThrow('no selected topic');
});

it('does not declare a move complete while a transaction hides records', async () => {
  await create('open', 'a', 'a');
  await using producer = fixture.cluster.client.producer({ transactionalId: 'open' });
  await producer.initTransactions();
  await producer.beginTransaction();
  await producer.send({ topic: 'open', value: 'b' });
  const hidden = 'open-0: an open transaction hides the records from offset 1 on';
  expect(await compare('open')).toEqual([`not compared: ${hidden}`]);
  expect(await compare('open', { isMoved: true })).toEqual([hidden]);
  let aborted: Promise<void> | undefined;
  expect(await compare('open', { waitMs: 1e9 }, () => (aborted ??= producer.abortTransaction()))).toEqual([]);
});

it('is incomplete with a share group of a compared topic, unless the group is excluded', async () => {
  for (const topic of ['jobs', 'no-jobs']) await create(topic, 'a', 'a');
  await admin()
    .alterShareGroupOffsets('workers', [{ topic: 'jobs', partition: 0, offset: 0n }])
    .orThrow();
  expect(await compare('jobs')).toEqual([expect.stringContaining('not compared: group workers is a share group')]);
  expect(await compare('jobs', { isExcludedGroup: (name) => name === 'workers' })).toEqual([]);
  expect(await compare('no-jobs')).toEqual([]);
});

it('names each topic that it leaves out, and exits with 2 if that of an application has no copy', async () => {
  const { client, brokers } = fixture.cluster;
  await create('left.copied.replica', 'a', 'a');
  for (const name of ['left.replica', '__left', 'left.checkpoints.internal'])
    await createTopic(client, { name, partitions: 1 });
  const servers = ['--source', brokers.bootstrapServers, '--target', brokers.bootstrapServers];
  const verify = async (...flags: string[]) => {
    const argv = ['verify', ...servers, '--prefix', 'copy.', '--topics', '__.*,left.*', ...flags];
    const { status, stdout, stderr } = await runTool('naru', argv);
    expect(stderr).toMatch(/^(read .*\n)*$/);
    return [status, ...(stdout.match(/^(not[^:]*: [^:]*|\w+)/gm) ?? []).sort()];
  };
  const state = 'note: left.checkpoints.internal';
  expect(await verify()).toEqual([2, 'Incomplete', 'not compared: __left', 'not compared: left.replica', state]);
  expect(await verify('--exclude-topics', '__left,left.replica')).toEqual([
    0,
    'No',
    'note: __left',
    state,
    'note: left.replica',
  ]);
});
