import type { ConditionTable, Probe } from '@naru/observability';
import type { ExpiryProblem } from '@naru/runtime/certificates';

/**
 * The conditions that brokers and coordinators share. Both are warnings, so that the node stays ready: an orchestrator
 * does not continue a rolling restart while nodes are not ready, and such a restart may deliver new certificates.
 */
export const certificateConditions = {
  'certificate-expiring': { severity: 'warning', over: 'no certificate is about to expire' },
  'certificate-expired': { severity: 'warning', over: 'the expired certificate was replaced' },
} as const satisfies ConditionTable<string>;

const fixes = {
  expiring: 'renew it before new connections fail',
  expired: 'new connections fail until it is renewed',
} as const;

/** `problems` returns the problem of each certificate that the node uses. */
export function watchCertificates(
  conditions: { watch(name: keyof typeof certificateConditions, probe: Probe): void },
  problems: () => readonly (ExpiryProblem | undefined)[],
): void {
  const textsOf = (state: ExpiryProblem['state']): string[] => [
    ...new Set(problems().flatMap((problem) => (problem?.state === state ? problem.text : []))),
  ];
  const troubleOf = (state: ExpiryProblem['state']): string | undefined => {
    const texts = textsOf(state);
    return texts.length === 0 ? undefined : `${texts.join('; ')}: ${fixes[state]}`;
  };
  conditions.watch('certificate-expiring', {
    trouble: () => troubleOf('expiring'),
    over: () => troubleOf('expired') ?? certificateConditions['certificate-expiring'].over,
  });
  conditions.watch('certificate-expired', { trouble: () => troubleOf('expired') });
}
