import { expect, test } from 'vitest';
import type { LogDamage } from './log-types.ts';
import { judgeLog, type LogFacts, type LogVerdict } from './recovery-verdict.ts';

const at = (offset: number, file: string): LogDamage => ({ offset, file, position: 0, reason: file });
const either = <Key extends keyof LogFacts>(key: Key, ...values: LogFacts[Key][]): Partial<LogFacts>[] =>
  values.map((value) => ({ [key]: value }));
const both = [false, true];

/** The segment starts at offset 10, and its valid batches end at 20. Facts of one list exclude each other. */
const dimensions: readonly Partial<LogFacts>[][] = [
  [{}, { unexpected: at(10, 'unexpected') }, { foreign: at(10, 'foreign') }],
  [
    {},
    { wrongEnd: at(15, 'wrongEnd') },
    ...both.flatMap((isUnreadable) =>
      both.map((hasLaterBatch) => ({ invalid: at(20, 'invalid'), isUnreadable, hasLaterBatch })),
    ),
  ],
  either('olderVersion', undefined, at(10, 'olderVersion')),
  either('wasCleanShutdown', ...both),
  either('recoveryPoint', 10, 11, 20, 21, 26),
  either('isRecoveryPointLost', ...both),
  either('isEndConfirmed', ...both),
  both.map((isAllDeleted) => ({ isAllDeleted, end: at(isAllDeleted ? 25 : 20, 'end') })),
  [
    ...either('damageMark', 'none', 'synced-part', 'beyond-recovery-point'),
    { damageMark: 'beyond-recovery-point', markedDamage: { ...at(20, 'marker'), beyondRecoveryPoint: true } },
    ...[10, 19, 20, 30].map((offset) => ({ damageMark: 'synced-part' as const, markedDamage: at(offset, 'marker') })),
  ],
];
const cases = dimensions
  .reduce((all, choices) => all.flatMap((facts) => choices.map((choice) => ({ ...facts, ...choice }))))
  .map((facts) => [facts as LogFacts, judgeLog(facts as LogFacts)] as const);

const mayBeUnsynced = (facts: LogFacts): boolean =>
  facts.invalid !== undefined && !facts.isUnreadable && !facts.wasCleanShutdown && facts.recoveryPoint <= 20;
const isTorn = (facts: LogFacts): boolean =>
  mayBeUnsynced(facts) && !facts.hasLaterBatch && facts.damageMark === 'none';
const flawOf = (facts: LogFacts): LogDamage | undefined =>
  facts.unexpected ??
  facts.foreign ??
  facts.wrongEnd ??
  (isTorn(facts) ? undefined : facts.invalid) ??
  facts.olderVersion;
const knownLossOf = (facts: LogFacts): number =>
  (facts.damageMark === 'synced-part' && facts.markedDamage?.offset) || -1;

const rules: Record<string, (facts: LogFacts, verdict: LogVerdict) => boolean> = {
  'only the readable, unsynced end of an unmarked log is truncated': (facts, { truncatesTail }) =>
    truncatesTail === isTorn(facts),
  'segments are removed only if they are intact and all their records are deleted': (facts, { removesSegments }) =>
    removesSegments === (facts.isAllDeleted && !flawOf(facts)),
  'no batch of another log counts as intact': (facts, { damage }) =>
    !(facts.foreign ?? facts.unexpected) || damage?.offset === 10,
  'a log is healthy exactly if it has no flaw, passes every known loss and reaches its recovery point': (
    facts,
    { damage },
  ) => {
    const reachesPoint = facts.end.offset >= facts.recoveryPoint || facts.isEndConfirmed;
    return !damage === (!flawOf(facts) && facts.end.offset > knownLossOf(facts) && reachesPoint);
  },
  'damage is at the flaw, or else at the end': (facts, { damage }) =>
    !damage || damage.offset === (flawOf(facts) ?? facts.end).offset,
  'a known loss keeps its description, and other damage describes its cause': (facts, { damage }) => {
    const flaw = flawOf(facts);
    const isKnown = flaw ? flaw.offset === knownLossOf(facts) : facts.end.offset <= knownLossOf(facts);
    return !damage || damage.file === (isKnown ? 'marker' : (flaw ?? facts.end).file);
  },
  'a damaged log stays eligible only if unsynced writes can explain the damage': (facts, { damage }) => {
    const isEligible = damage?.beyondRecoveryPoint === true;
    if (facts.damageMark === 'synced-part' || facts.foreign) return !isEligible;
    const hasCrashed = !facts.wasCleanShutdown || facts.damageMark === 'beyond-recovery-point';
    if (facts.unexpected) return isEligible === (hasCrashed && facts.recoveryPoint <= 10);
    return isEligible === (mayBeUnsynced(facts) && !isTorn(facts) && !facts.isRecoveryPointLost);
  },
};

test.each(Object.entries(rules))('rows 57, 68, 98: in every combination of facts, %s', (_, holds) => {
  expect(cases.length).toBe(23_040);
  expect(cases.find(([facts, verdict]) => !holds(facts, verdict))).toBeUndefined();
});
