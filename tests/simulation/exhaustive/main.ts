// npm run sim:exhaustive: visits every order of events in a few small scopes, and prints the number of states.
import { explore } from './explore.ts';
import type { Scope } from './steps.ts';

const scopes: readonly Scope[] = [
  { records: 2, epochs: 3, crashes: 1, hasRetention: false },
  { records: 1, epochs: 2, crashes: 2, hasRetention: false },
  { records: 1, epochs: 1, crashes: 1, hasRetention: true },
];

for (const scope of scopes) {
  const { statesCount, failure } = explore(scope);
  console.log(`${JSON.stringify(scope)}: ${statesCount} states, ${failure === undefined ? 'no violation' : 'FAILED'}`);
  for (const line of failure ?? []) console.log(`  ${line}`);
  if (failure !== undefined) process.exitCode = 1;
}
