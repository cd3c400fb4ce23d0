import { expect, test } from 'vitest';
import { explore } from './explore.ts';

test.each([
  { records: 2, epochs: 3, crashes: 1, hasRetention: false },
  { records: 1, epochs: 1, crashes: 1, hasRetention: true },
  { records: 1, epochs: 1, crashes: 0, hasRetention: true, isUpgraded: true },
])('no order of events loses a committed record: %j', { timeout: 120_000 }, (scope) => {
  const { statesCount, failure } = explore(scope);
  expect(failure).toBeUndefined();
  expect(statesCount).toBeGreaterThan(1_000);
});
