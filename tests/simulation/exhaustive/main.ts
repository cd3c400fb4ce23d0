import { parseOptions, runCommand } from '../../harness/command-line.ts';
import { TaskQueue } from '../sweep/task-queue.ts';
import { explore } from './explore.ts';
import type { Scope } from './steps.ts';

const usage = `npm run sim:exhaustive    visit every order of events in a few small scopes
Exit status 1: a property was violated. 2: wrong arguments.`;

const scopes: readonly Scope[] = [
  { records: 2, epochs: 3, crashes: 1, hasRetention: false },
  { records: 1, epochs: 2, crashes: 2, hasRetention: false },
  { records: 1, epochs: 1, crashes: 1, hasRetention: true },
  { records: 1, epochs: 1, crashes: 0, hasRetention: true, isUpgraded: true },
];

await runCommand(() => {
  if (parseOptions(process.argv.slice(2), { help: { type: 'boolean' } }).help) {
    console.log(usage);
    return 0;
  }
  const queue = new TaskQueue(scopes);
  for (let scope = queue.next(); scope !== undefined; scope = queue.next()) {
    const { statesCount, failure } = explore(scope);
    const name = JSON.stringify(scope);
    console.log(`${name}: ${statesCount} states, ${failure === undefined ? 'no violation' : 'FAILED'}`);
    for (const line of failure ?? []) console.log(`  ${line}`);
    queue.finish(name, failure?.at(-1));
  }
  return queue.close('exhaustive') ? 0 : 1;
});
