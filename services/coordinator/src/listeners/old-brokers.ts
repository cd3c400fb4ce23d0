import type { WriteStep } from '../tree/command.ts';

/**
 * Returns the reason to reject a write that registers a broker before release 0.9.0, which logs it. Every release also
 * checks or writes the record of its directory, but only later ones name their session in their location.
 */
export function refuseOldBroker(steps: readonly WriteStep[]): string | undefined {
  const under = (parent: string): readonly WriteStep[] => steps.filter(({ path }) => path.startsWith(parent));
  if (!under('/brokers/ids/').some(({ kind }) => kind === 'create')) return undefined;
  if (under('/brokers/directories/').length === 0) return undefined;
  if (under('/brokers/locations/').some((step) => 'data' in step && Buffer.from(step.data).includes('"session":')))
    return undefined;
  return 'a broker of a release before 0.9.0 cannot join this cluster; upgrade every broker to 0.9.1 first, or stop the whole cluster and then upgrade it';
}
