// What the probe of tests/compatibility/comparison may observe of the corrections in release 0.5.0. An observation is
// a list of `step: record; `, and its key ends with the inputs.
import { absent, type Claim } from '../compatibility/comparison/compare.ts';
import { withoutInitialCounts } from './deviations.ts';

const probe = 'streams';

type Check = Extract<Claim, { accepts: unknown }> & { readonly key: RegExp };

interface Input {
  readonly topic: string;
  readonly value: string;
  readonly time: number;
}

/** Whether an input, together with the earlier ones, can meet the corrected behaviour. */
type Trigger = (input: Input, earlier: readonly Input[]) => boolean;

const keyOf = (topologies: string, topic = '\\S+'): RegExp =>
  new RegExp(`(?:${topologies})(?: cached)?: (?:${topic}) after .*`);
const recordsOf = (text: string): string[] => (text === absent ? [] : text.split('; ').slice(0, -1));
const isObservation = (text: string): boolean => text === absent || /^\d+: /.test(text);

/** Accepts only changes at or after the first input that meets the trigger. Records that match `kept` must remain. */
function from(key: RegExp, trigger: Trigger, kept?: RegExp): Check {
  const accepts = (before: string, after: string, name: string): boolean => {
    const inputs = Array.from(name.matchAll(/> (\S+) \S+=(\S+)@(\d+)/g), ([, topic = '', value = '', time]) => ({
      topic,
      value,
      time: Number(time),
    }));
    const first = inputs.findIndex((input, i) => trigger(input, inputs.slice(0, i)));
    const fixed = (text: string): string =>
      recordsOf(text)
        .filter((record) => Number.parseInt(record, 10) <= first)
        .join();
    return (
      first >= 0 &&
      fixed(before) === fixed(after) &&
      contains(
        after,
        recordsOf(before).filter((record) => kept?.test(record)),
      )
    );
  };
  return { probe, key, accepts };
}

/** Accepts additional records, if all others are unchanged. */
function more(key: RegExp): Check {
  return { probe, key, accepts: (before, after) => isObservation(before) && contains(after, recordsOf(before)) };
}

/** Whether an observation has these records in this order. */
function contains(text: string, records: readonly string[]): boolean {
  return recordsOf(text).reduce((found, record) => found + Number(record === records[found]), 0) === records.length;
}

/** Accepts what one of the claims accepts. A small run does not generate an input for each of them. */
function anyOf(...claims: readonly Check[]): Check {
  const key = new RegExp(claims.map((claim) => claim.key.source).join('|'));
  const accepts = (before: string, after: string, name: string): boolean =>
    claims.some((claim) => name.search(claim.key) === 0 && claim.accepts(before, after, name));
  return { probe, key, accepts };
}

/** Two timestamps are exactly one of these distances apart. */
function apart(...distances: number[]): Trigger {
  return ({ time }, earlier) => earlier.some((one) => distances.includes(Math.abs(one.time - time)));
}

export const oldValues: readonly Claim[] = [
  {
    probe,
    key: /(?:count-regroup|windows-regroup|suppress-(?:window|time|full)): \S+ after .*/,
    rewrite: (before, key) => withoutInitialCounts(key.slice(0, key.indexOf(':')), before),
  },
];

export const windowLifetimes: readonly Claim[] = [
  anyOf(
    from(keyOf('session-count|suppress-session'), apart(5)),
    // The buffer also stores the old value of a session whose records have the same timestamp.
    from(keyOf('suppress-session', '\\S+-changelog'), apart(0)),
    from(keyOf('suppress-session-retention'), apart(0, 1, 2, 3, 4, 5)),
    from(keyOf('session-emit-on-close'), apart(10)),
    // The two oldest retained windows start at a record minus the difference of 10, or just after a record.
    from(keyOf('sliding-emit-on-close'), apart(14, 15, 16, 25, 26, 36, 37)),
    from(keyOf('sliding-aggregate'), apart(29, 30, 31, 39, 40, 41, 50)),
    more(keyOf('stream-join', 'out')),
    more(keyOf('self-join|optimized-self-join', 'out')),
  ),
];

const outerJoins = 'stream-left-join|stream-left-join-grace|stream-outer-join';

/** Every pair is still emitted at the same step. Results with null move only once a window can have ended. */
export const unmatchedRecords: readonly Claim[] = [
  from(
    keyOf(outerJoins, 'out|\\S+(?:SHARED|shared)\\S+'),
    ({ time }, earlier) => earlier.some((one) => Math.abs(one.time - time) > 5),
    /=\d\+\d/,
  ),
];

/** The cache used to omit the deletion of a missing row. */
export const unmergedUpdates: readonly Claim[] = [
  from(
    keyOf('versioned-table-join cached', 'out|app-joined-versions-changelog'),
    ({ topic, value }) => topic === 'right' && value === '∅',
  ),
];

export const expiredCogroups: readonly Claim[] = [
  from(keyOf('cogroup-hopping'), ({ topic, time }, earlier) =>
    earlier.some((one) => one.topic !== topic && one.time - time > 15),
  ),
];
