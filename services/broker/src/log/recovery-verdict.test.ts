import { expect, test } from 'vitest';
import type { LogDamage } from './log-types.ts';
import { type Findings, type Flaw, judgeLog, type Verdict } from './recovery-verdict.ts';

const at = (offset: number, file: string): LogDamage => ({ offset, file, position: 0, reason: file });

/** The last segment that was read starts at offset 10, and its valid batches end at 20. */
const flaws: readonly (Flaw | undefined)[] = [
  undefined,
  { ...at(20, 'flaw'), mayHaveBatches: false },
  { ...at(20, 'flaw'), mayHaveBatches: true },
  { ...at(20, 'flaw'), mayHaveBatches: true, isUnreadable: true },
  { ...at(10, 'flaw'), mayHaveBatches: true, isForeign: true },
];
const knowns: readonly (LogDamage | undefined)[] = [
  undefined,
  { ...at(20, 'known'), beyondRecoveryPoint: true },
  { ...at(0, 'known'), isStateLost: true },
  ...[10, 19, 20, 30].map((offset) => at(offset, 'known')),
];
// The end is 25 if all those batches are deleted.
const cases: readonly Findings[] = [20, 25].flatMap((end) =>
  [0, 10, 11, 20, 21, 26].flatMap((recoveryPoint) =>
    flaws.flatMap((flaw) => knowns.map((known) => ({ flaw, known, recoveryPoint, end: at(end, 'end') }))),
  ),
);

const knownLoss = ({ known }: Findings): LogDamage | undefined => (known?.beyondRecoveryPoint ? undefined : known);
const mayBeUnsynced = (findings: Findings): boolean => {
  const { flaw, recoveryPoint } = findings;
  return flaw !== undefined && !flaw.isUnreadable && flaw.offset >= recoveryPoint && !knownLoss(findings);
};

const rules: Record<string, (findings: Findings, verdict: Verdict) => boolean> = {
  'a flaw is cut off only if it is the readable, unsynced end of a log without known damage': (findings, { kind }) =>
    !findings.flaw ||
    (kind === 'intact') === (mayBeUnsynced(findings) && !findings.flaw.mayHaveBatches && !findings.known),
  'a log without a flaw is intact exactly if it passes every known loss and reaches its recovery point': (
    findings,
    { kind },
  ) => {
    const { flaw, end, recoveryPoint, known } = findings;
    const isComplete = end.offset >= recoveryPoint && end.offset > (knownLoss(findings)?.offset ?? -1);
    return flaw !== undefined || (kind === 'intact') === (isComplete && !known?.isStateLost);
  },
  'a lost state stays the damage': ({ known }, verdict) =>
    !known?.isStateLost || (verdict.kind === 'lost' && verdict.damage.isStateLost === true),
  'other damage is at the flaw, or else at the end': ({ flaw, end, known }, verdict) =>
    verdict.kind === 'intact' || known?.isStateLost || verdict.damage.offset === (flaw ?? end).offset,
  'a known loss keeps its description while it is found at the same offset': (findings, verdict) =>
    knownLoss(findings)?.offset !== (findings.flaw ?? findings.end).offset ||
    (verdict.kind === 'lost' && verdict.damage.file === 'known'),
  'a damaged log stays eligible exactly if unsynced writes can explain the damage': (findings, verdict) =>
    verdict.kind === 'intact' ||
    [verdict.kind === 'uncertain', verdict.damage.beyondRecoveryPoint === true].every(
      (isEligible) => isEligible === mayBeUnsynced(findings),
    ),
  'the next start gives the same verdict': (findings, verdict) =>
    verdict.kind === 'intact' ||
    JSON.stringify(judgeLog({ ...findings, known: verdict.damage })) === JSON.stringify(verdict),
};

test.each(Object.entries(rules))('rows 57, 68, 98: in every combination of findings, %s', (_, holds) => {
  expect(cases.find((findings) => !holds(findings, judgeLog(findings)))).toBeUndefined();
});
