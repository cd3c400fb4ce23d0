/**
 * Counts the requests of an idle backup with 100 partitions and 60 MB: `node bench/limits/idle-backup.ts [tiered]`.
 * It simulates one day with a restart of the runner, an expiry in each round and a whole pass over the content, and
 * scales the counts to 30 days with the default intervals.
 */
import { idleBackup, roundsPerDay, scrubDays } from '../../tests/harness/idle-backup.ts';
import { atMost, formatTable } from '../report.ts';

const options = { partitions: 100, isTiered: process.argv[2] === 'tiered', retainedPoints: 8, passDays: 1 };
const { use, state, runRounds, restartRunner, savedBytes } = await idleBackup(options);
const firstRound = state()?.round ?? 0;
await restartRunner();
await runRounds(roundsPerDay);
if (use.records < savedBytes) throw new Error('the background check has not read all records');
const monthly = (count: number): number => (count * 30 * roundsPerDay) / ((state()?.round ?? 0) - firstRound);
const limit = { name: 'saved records', value: savedBytes / 1e6 };
console.log(
  formatTable([
    {
      name: 'downloaded',
      value: monthly(use.downloaded - use.records + use.records / scrubDays + use.listed) / 1e6,
      unit: 'MB',
      limit,
      aim: atMost(10, 'limit'),
    },
    { name: 'listings in the downloads', value: monthly(use.listed) / 1e6, unit: 'MB' },
    { name: 'uploaded', value: monthly(use.uploaded) / 1e6, unit: 'MB' },
    { name: 'records in the downloads', value: monthly(use.records / scrubDays) / 1e6, unit: 'MB' },
    ...(['gets', 'lists', 'puts', 'deletes'] as const).map((name) => ({
      name,
      value: monthly(use[name]),
      unit: 'requests',
    })),
  ]),
);
