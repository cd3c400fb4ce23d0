/**
 * Counts what an idle backup of 100 partitions and 60 MB asks of its store, with the default settings and a restart of
 * the runner on each simulated day: `node bench/limits/idle-backup.ts [DAYS] [tiered]`. The figures are for 30 days.
 */
import { idleBackup, roundsPerDay } from '../../tests/harness/idle-backup.ts';
import { atMost, formatTable } from '../report.ts';

const days = Number(process.argv[2] ?? 30);
if (!Number.isInteger(days) || days < 1) throw new Error('usage: idle-backup.ts [DAYS] [tiered]');

const options = { partitions: 100, isTiered: process.argv[3] === 'tiered', retainedPoints: 7 * roundsPerDay };
const { bucket, use, state, runRounds, restartRunner, savedBytes } = await idleBackup(options);
const firstRound = state()?.round ?? 0;
for (let day = 0; day < days; day++) {
  await restartRunner();
  await runRounds(roundsPerDay);
}
const monthly = (count: number): number => (count * 30 * roundsPerDay) / ((state()?.round ?? 0) - firstRound);
const limit = { name: 'saved records', value: savedBytes / 1e6 };
console.log(
  formatTable([
    {
      name: 'downloaded',
      value: monthly(use.downloaded + use.listed) / 1e6,
      unit: 'MB',
      limit,
      aim: atMost(10, 'limit'),
    },
    { name: 'of that, listings', value: monthly(use.listed) / 1e6, unit: 'MB' },
    { name: 'uploaded', value: monthly(use.uploaded) / 1e6, unit: 'MB' },
    {
      name: 'stored at the end',
      value: bucket.objects.values().reduce((sum, { length }) => sum + length, 0) / 1e6,
      unit: 'MB',
    },
    ...(['gets', 'lists', 'puts', 'deletes'] as const).map((name) => ({
      name,
      value: monthly(use[name]),
      unit: 'requests',
    })),
  ]),
);
