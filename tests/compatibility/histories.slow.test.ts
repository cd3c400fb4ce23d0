// A change of the generator gives the seeds other histories. `run-histories.ts --release 0.9.1` then finds new ones.
import { expect, test } from 'vitest';
import { installTimeoutMs } from '../connect/harness/programs.ts';
import { expectNoFault, outcomesOf } from '../connect/oracle/histories-suite.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { releases } from './releases.ts';

const release = releases['0.9.1'];

/** The pattern identifies the fault in the outcome of a history. */
const faults: readonly (readonly [fault: string, seed: number, RegExp])[] = [
  ['MaskField hides nothing in an event', 240, /leaked .*mask/],
  ['ReplaceField removes nothing from an event', 744, /leaked .*remove/],
  ['an exclusion without a schema hides nothing', 206, /leaked .*misnamed exclude-column/],
  ['an exclusion misses partitions', 642, /leaked .*exclude-column .*partitioned/],
  ['an exclusion misses a renamed column', 9836, /leaked .*exclude-column .*rename lost-secret/],
  ['an exclusion misses a renamed table', 1370, /leaked .*exclude-column .*rename-table/],
  ['polling passes an open transaction', 400, /different .*incrementing .*writers.* is missing/],
  ['polling skips rows with the same id', 14545, /different .*repeated-ids.* is missing/],
  ['polling skips rows that a policy hides', 992, /different .*row-security.* is missing/],
  ["polling mistakes the server's zone", 54, /different .*seoul local-stamps.* is missing/],
  ['a copy keeps truncated rows', 82, /different .*truncate.* is extra/],
  ['a copy lacks the default of a new column', 1130, /different .*add-default.* 7 became null/],
  ['a table without a key gets no updates', 362, /different .*keyless/],
  ["Debezium's sink class skips deletes", 907, /different .*debezium-sink.* is extra/],
  ['Cast overflows', 3079, /3000000000 became -1294967296/],
  ['Cast makes any word false', 202, /yes became false/],
  ['TimestampConverter adds microseconds as milliseconds', 1192, /10:00:00.123456 became \S+ 10:02:03.456/],
  ['TimestampConverter accepts an impossible date', 3152, /02\/30\/2030 became 2030-03-02/],
  ['a decimal without a schema arrives as base64', 1291, /0.86 became Vg==/],
  ['the sink rounds times', 5065, /different .*other-types.*timestamp.* became/],
  ['polling drops microseconds', 27, /04.000784\+00 became \S+ 13:17:04$/],
  ['capture drops the zone of a time', 157, /timetz: \S+ became \S+\+00$/],
  ['capture turns months into hours', 1808, /1 mon became 730:30:00/],
];
const seeds = faults.map(([, seed]) => seed);
const options = { timeout: installTimeoutMs };

test.skipIf(!isInHistory(release))('generated histories find the faults of 0.9.1', options, async (context) => {
  const outcomes = await outcomesOf(context, 15, seeds, { release: checkOutRelease(release), patienceMs: 30_000 });
  for (const [i, [fault, , pattern]] of faults.entries()) expect.soft(outcomes[i]?.text, fault).toMatch(pattern);
});

test("today's connectors have no fault in these histories", options, async (context) => {
  expectNoFault(await outcomesOf(context, 15, seeds), 0.3);
});
