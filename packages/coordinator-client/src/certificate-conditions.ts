import type { Probe } from '@naru/observability';
import type { ExpiryProblem } from '@naru/runtime/certificates';

const fixes = {
  expiring: 'renew it before new connections fail',
  expired: 'new connections fail until it is renewed',
} as const;

/** `problems` returns the problem of each certificate that the node uses. */
export function watchCertificates(
  conditions: { watch(name: `certificate-${ExpiryProblem['state']}`, probe: Probe): void },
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
    over: () => troubleOf('expired'),
  });
  conditions.watch('certificate-expired', { trouble: () => troubleOf('expired') });
}
