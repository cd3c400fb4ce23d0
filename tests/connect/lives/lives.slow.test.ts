import { expect, it } from 'vitest';
import { isInHistory } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { playMigrations } from './application.ts';
import { runCohort } from './cohort.ts';
import { Copy } from './copy.ts';
import { settle } from './operator.ts';
import { checkout, Site } from './site.ts';
import { targetProducts } from './targets.ts';

const options = { timeout: installTimeoutMs };

it('keeps the copies of generated lives equal', options, async ({ skip }) => {
  const seeds = [...Array.from({ length: 20 }, (_, i) => i + 1), 81, 82, 83, 84, 85];
  const outcomes = await ifAvailable(() => runCohort(seeds, isInHistory(releases['0.4.0']) ? [] : ['upgrade']));
  if (outcomes instanceof Unavailable) return skip(outcomes.message);
  expect(outcomes.filter(({ failure }) => failure)).toEqual([]);
  expect(outcomes.flatMap(({ features }) => features)).toEqual(
    expect.arrayContaining(['pooler', 'generated-keys', 'required-keys']),
  );
  expect(outcomes.flatMap(({ repairs }) => repairs)).not.toEqual([]);
});

it.skipIf(!isInHistory(releases['0.4.0']))(
  'reports a partition that was detached during an upgrade',
  options,
  async ({ skip }) => {
    const outcomes = await ifAvailable(() => runCohort([28], ['kill', 'suspend', 'failover']));
    if (outcomes instanceof Unavailable) return skip(outcomes.message);
    expect(outcomes).toMatchObject([{ failure: undefined, migrations: expect.arrayContaining(['detach']) }]);
  },
);

it.for(targetProducts)(
  'plays migrations, and notices planted differences in %s',
  options,
  async (product, { skip }) => {
    await using site = new Site();
    const layout = { name: 'shop', format: 'Avro', product, partitions: 1 } as const;
    const copy = await ifAvailable(() => site.start().then(() => Copy.create(site, layout)));
    if (copy instanceof Unavailable) return skip(copy.message);
    await site.startWorkers(checkout, 1);
    const migrations = [
      'CREATE TABLE t (id serial PRIMARY KEY, note text NOT NULL, price numeric NOT NULL)',
      'ALTER TABLE t ADD seen timestamp(3) NOT NULL',
      'ALTER TABLE t RENAME note TO label',
    ].map((sql) => ({ name: sql, sql }));
    const results = playMigrations(copy, migrations, 1);
    const playNext = async (neededEmptyTables: boolean) =>
      expect((await results.next()).value).toMatchObject({ outcome: 'unattended', neededEmptyTables, unfilled: [] });
    await playNext(false);
    await playNext(true);
    // The faults precede the rename, whose repair would undo them.
    for (const fault of [
      "UPDATE t SET note = CONCAT(note, ' ')",
      'UPDATE t SET price = price + 0.00000000000000000001',
      "UPDATE t SET seen = seen + INTERVAL '0.000001' SECOND",
      'DELETE FROM t',
      'INSERT INTO t (id) VALUES (-1)',
    ]) {
      // Every row must change, or the copy is equal before these events arrive, and they then undo the fault.
      await copy.run('UPDATE t SET note = md5(note)');
      await settle(copy);
      await copy.target.query(fault);
      await expect(settle(copy, 0), fault).rejects.toMatchObject({
        kind: 'silent',
        message: expect.stringMatching(/^t: the \w+ alone has/m),
      });
    }
    // The faults have made the test another writer, whose rows only a requested repair deletes.
    expect((await results.next()).value).toMatchObject({
      outcome: 'repaired',
      details: [expect.stringContaining('another writer')],
    });
  },
);
