import { codeHash } from '../../../scripts/checks/code-hash.ts';
import { type Check, Suite } from '../../../scripts/checks/record.ts';
import type { Scope } from './steps.ts';

export interface ScopeCheck extends Check {
  readonly scope: Scope;
}

const scopes: readonly Scope[] = [
  { records: 2, epochs: 3, crashes: 1, hasRetention: false },
  { records: 1, epochs: 2, crashes: 2, hasRetention: false },
  { records: 1, epochs: 1, crashes: 1, hasRetention: true },
  { records: 1, epochs: 1, crashes: 0, hasRetention: true, isUpgraded: true },
];

export function scopeChecks(): ScopeCheck[] {
  const suite = new Suite('exhaustive', () => codeHash(['tests/simulation/exhaustive/main.ts']));
  return scopes.map((scope, id) => ({ suite, id, scope }));
}
