import { Admin, type Client } from '@naru/client';
import { expect, it, vi } from 'vitest';
import { numbers } from '../tasks/fixture.ts';
import { runMigration } from './generated-migration.ts';
import { SimulatedMirror } from './simulated-mirror.ts';

const place = { topic: 't', partition: 0 };
const commit = (client: Client, offset: bigint) =>
  client
    .admin()
    .alterGroupOffsets('g', [{ ...place, offset }])
    .orThrow();

/** The group `g` has read 900 of 1,000 records, and is synced. `state` waits for the connector. */
function synced(body: (mirror: SimulatedMirror, state: () => Promise<unknown[]>) => Promise<void>): Promise<void> {
  return SimulatedMirror.run(1, true, async (mirror) => {
    await mirror.source.admin().createTopics([{ name: 't', partitions: 1 }]);
    await mirror.source.producer().sendMany(numbers(1_000).map((value) => ({ ...place, value })));
    await commit(mirror.source, 900n);
    for (const name of ['records', 'groups'] as const) await mirror.start(name);
    const state = async () => {
      await mirror.sleep(8_000);
      const [actual] = await mirror.target.admin().listGroupOffsets('g');
      const [stored] = await mirror.checkpoints();
      return [Number(actual?.offset), stored?.offset, ...(await mirror.warnings('groups')).map(({ id }) => id)];
    };
    expect(await state()).toEqual([900, 900]);
    await body(mirror, state);
  });
}

async function join({ target }: SimulatedMirror) {
  const member = target.consumer({ groupId: 'g', enableAutoCommit: false });
  member.subscribe(['t']);
  await member.poll(30_000);
  return member;
}

it('repeats a refused commit, also after a restart', () =>
  synced(async (mirror, state) => {
    const member = await join(mirror);
    await commit(mirror.source, 200n);
    expect(await state()).toEqual([900, 900, 'mirror:refused:0']);
    expect(await mirror.check('g')).toEqual(['group g has members in the copy; stop them, and repeat the check']);
    await mirror.stop('groups');
    await member.close();
    expect((await mirror.check('g')).join()).toContain('would skip records, beginning with the record at offset 200');
    await mirror.start('groups');
    expect(await state()).toEqual([200, 200]);
    expect(await mirror.check('g')).toEqual([]);
  }));

it('needs an operator after a rehearsal, but not while a group runs that has moved', () =>
  synced(async (mirror, state) => {
    const member = await join(mirror);
    await member.commitSync([{ ...place, offset: 990n }]);
    expect(await state()).toEqual([990, 900, 'mirror:moved:0']);
    expect((await mirror.warnings('groups'))[0]?.steps).toEqual([]);
    await member.close();
    await commit(mirror.source, 950n);
    expect(await state()).toEqual([990, 950, 'mirror:ahead:0']);
    await mirror.target.admin().deleteGroupOffsets('g', [place]).orThrow();
    expect(await state()).toEqual([950, 950]);
  }));

it('warns of the offset of a group that the source has deleted, even if it was gone from both clusters', () =>
  synced(async (mirror, state) => {
    await mirror.source.admin().deleteGroups(['g']).orThrow();
    expect(await state()).toEqual([900, 900, 'mirror:ahead:0']);
    await mirror.target.admin().deleteGroups(['g']).orThrow();
    expect(await state()).toEqual([Number.NaN, 900]);
    await commit(mirror.target, 500n);
    expect(await state()).toEqual([500, 900, 'mirror:ahead:0']);
  }));

it('warns if the copy has deleted what a group has not read', () =>
  synced(async (mirror, state) => {
    await mirror.target.admin().deleteRecords([{ ...place, beforeOffset: 910n }]);
    expect(await state()).toEqual([910, 910, 'mirror:expired:0']);
    expect((await mirror.check('g')).join()).toContain('would skip records, beginning with the record at offset 900');
    await commit(mirror.source, 910n);
    expect(await state()).toEqual([910, 910]);
  }));

it('continues beside a group for which it has no permission', () =>
  synced(async (mirror, state) => {
    const acl = {
      pattern: { type: 'group', name: 'a' },
      entry: { principal: 'User:other', operation: 'all' },
    } as const;
    await mirror.target.admin().createAcls([acl]).orThrow();
    await mirror.source.admin().alterGroupOffsets('a', [{ ...place, offset: 1n }]);
    await commit(mirror.source, 950n);
    expect(await state()).toEqual([950, 950, 'mirror:group:0']);
  }));

const [first = 1, count = 6] = process.env.NARU_MIGRATIONS?.split('+').map(Number) ?? [];

it('lets no group skip a record in generated migrations', { timeout: count * 60_000 }, async () => {
  const coverage = { passed: 0, failedWithSkip: 0, warnedOfSkip: 0 };
  for (let seed = first; seed < first + count; seed++) {
    await runMigration(seed, coverage).catch((cause) => {
      throw new Error(`repeat this migration with NARU_MIGRATIONS=${seed}+1`, { cause });
    });
  }
  if (count > 1) expect(Object.values(coverage)).not.toContain(0);
});

it('shares its calls among many topics and groups', ({ onTestFinished }) =>
  SimulatedMirror.run(1, true, async (mirror) => {
    const [source, names] = [mirror.source.admin(), numbers(40).map((number) => `n${number}`)];
    await source.createTopics(['t', ...names].map((name) => ({ name, partitions: 1 }))).orThrow();
    await mirror.source.producer().sendMany(numbers(100).map((value) => ({ ...place, value })));
    for (const [i, group] of names.entries())
      await source.alterGroupOffsets(group, [{ ...place, offset: BigInt(i) }]).orThrow();
    onTestFinished(() => void vi.restoreAllMocks());
    const creations = vi.spyOn(Admin.prototype, 'createTopics');
    await mirror.start('records');
    await mirror.sleep(8_000);
    await mirror.stop('records');
    expect((await mirror.target.admin().listTopics()).map(({ name }) => name)).toEqual(expect.arrayContaining(names));
    expect(creations.mock.calls.length).toBeLessThan(10);
    const lookups = vi.spyOn(Admin.prototype, 'listOffsets');
    await mirror.start('groups', {
      'emit.checkpoints.interval.seconds': '60',
      'sync.group.offsets.interval.seconds': '60',
    });
    await mirror.sleep(8_000);
    expect(lookups.mock.calls.length).toBeLessThan(10);
    const offsets = await Promise.all(names.map((group) => mirror.target.admin().listGroupOffsets(group)));
    expect(offsets.map(([one]) => Number(one?.offset))).toEqual(names.map((_, i) => i));
  }));
