import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deserialize, serialize } from 'node:v8';
import { CheckQueue, portionOf, portionOptions, portionUsage } from '../../../scripts/checks/check-queue.ts';
import { CheckRecord } from '../../../scripts/checks/record.ts';
import { interruptedStatus, interruption, parseOptions, runCommand } from '../../harness/command-line.ts';
import { compiledPath } from '../sweep/pool.ts';
import { type ScopeCheck, scopeChecks } from './checks.ts';
import { advance, type Exploration, type Search, startSearch } from './explore.ts';

const usage = `npm run sim:exhaustive -- [options]    visit every order of events in a few small scopes
${portionUsage}
Exit status 1: a property was violated. 2: wrong arguments. 130: interrupted.`;

const checkpointEveryMs = 30_000;

/** An unfinished search is too large for the record, so its checkpoint stays on this machine. */
function checkpointOf({ suite, id }: ScopeCheck): string {
  return join(compiledPath, `search-${suite.hash}-${id}`);
}

function store(search: Search, file: string): void {
  mkdirSync(compiledPath, { recursive: true });
  writeFileSync(`${file}.${process.pid}`, serialize(search), { flush: true });
  renameSync(`${file}.${process.pid}`, file);
}

/** Returns undefined if the search was stopped before its end. */
async function run(check: ScopeCheck, resumes: boolean, mustStop: () => boolean): Promise<Exploration | undefined> {
  const file = checkpointOf(check);
  const search: Search = resumes && existsSync(file) ? deserialize(readFileSync(file)) : startSearch(check.scope);
  let storedMs = performance.now();
  do {
    const result = advance(search, 1_000);
    if (result !== undefined) {
      rmSync(file, { force: true });
      return result;
    }
    if (performance.now() - storedMs > checkpointEveryMs) {
      store(search, file);
      storedMs = performance.now();
    }
    // Signals are delivered between the turns of the event loop.
    await nextTurn();
  } while (!mustStop());
  store(search, file);
  console.log(`${JSON.stringify(check.scope)}: stopped after ${search.seen.size} states`);
  return undefined;
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), { ...portionOptions, help: { type: 'boolean' } });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const portion = portionOf(values);
  const queue = new CheckQueue(scopeChecks(), portion, new CheckRecord());
  const signal = interruption();
  for (let check = queue.next(); check !== undefined; check = queue.next()) {
    const result = await run(check, portion.resumes, () => signal.aborted || queue.isOutOfTime);
    if (result === undefined) break;
    const name = JSON.stringify(check.scope);
    console.log(`${name}: ${result.statesCount} states, ${result.failure === undefined ? 'no violation' : 'FAILED'}`);
    for (const line of result.failure ?? []) console.log(`  ${line}`);
    queue.finish(check, result.failure?.at(-1), name);
  }
  const hasPassed = queue.close('exhaustive');
  return signal.aborted ? interruptedStatus : hasPassed ? 0 : 1;
});
