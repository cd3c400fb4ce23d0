import type { Probe } from '@naru/observability';
import type { ExpiryProblem, ReplacedAuthority } from '@naru/runtime/certificates';

type Problem = ExpiryProblem | ReplacedAuthority;

const fixes = {
  expiring: 'renew it before new connections fail',
  expired: 'new connections fail until it is renewed',
  'ca-replaced':
    'clients and nodes that trust only the previous CA cannot connect; restore the previous files, or give them the new CA',
} as const;

/** `problems` returns the problems of each certificate that the node uses. */
export function watchCertificates(
  conditions: { watch(name: `certificate-${ExpiryProblem['state']}` | 'ca-replaced', probe: Probe): void },
  problems: () => readonly (Problem | undefined)[],
): void {
  const textsOf = (state: Problem['state']): string[] => [
    ...new Set(problems().flatMap((problem) => (problem?.state === state ? problem.text : []))),
  ];
  const troubleOf = (state: Problem['state']): string | undefined => {
    const texts = textsOf(state);
    return texts.length === 0 ? undefined : `${texts.join('; ')}: ${fixes[state]}`;
  };
  conditions.watch('certificate-expiring', {
    trouble: () => troubleOf('expiring'),
    over: () => troubleOf('expired'),
  });
  conditions.watch('certificate-expired', { trouble: () => troubleOf('expired') });
  conditions.watch('ca-replaced', { trouble: () => troubleOf('ca-replaced') });
}
