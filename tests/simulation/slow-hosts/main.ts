import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isBefore, releases } from '../../compatibility/releases.ts';
import {
  interruptedStatus,
  interruption,
  parseOptions,
  runCommand,
  UsageError,
  wholeNumber,
} from '../../harness/command-line.ts';
import { RunLog } from '../swarm/run-log.ts';
import { compiledPath, runInWorkers } from '../sweep/pool.ts';
import { caseNames, type Outcome, play, type Run } from './cases.ts';
import type { Version } from './cluster.ts';
import { regressionsOf } from './verdict.ts';

const usage = `npm run sim:slow-hosts -- [--cases PATTERN] [--seed 1] [--workers 2] [--code current] [--against 0.9.1]
   Plays each load with no fault, one fault and two faults, and compares the code with earlier releases.
   --cases PATTERN   a regular expression for names such as replay/degraded. a+b: b follows two seconds after a.
                     a>b: a ends and b begins when the leaders move
   --code LIST       a release or current, or one for each broker, as in 0.9.1,current,0.9.1
   --list            prints the names of the cases
   --trace           plays the cases only with --code, and prints what the brokers log
A dash in place of the duplicates means that the backup has not finished.
Exit status 1: a case is clearly worse than in a release. 2: wrong arguments. 130: interrupted.`;

const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
const options = { cases: text, seed: text, workers: text, code: text, against: text, list: flag, trace: flag };

function versionsIn(list: string): Version[] {
  const unknown = list
    .split(',')
    .find((name) => name !== 'current' && (!(name in releases) || isBefore(name, '0.9.0')));
  if (unknown !== undefined) throw new UsageError(`'${unknown}' is neither current nor a release from 0.9.0 on`);
  return list.split(',') as Version[];
}

/** The outcomes of releases are kept until the cases change. */
function cachePathOf(run: Run): string | undefined {
  if (run.versions.includes('current')) return undefined;
  const sources = ['cases', 'cluster', 'faults', 'host', 'loads'].map((name) =>
    readFileSync(join(import.meta.dirname, `${name}.ts`), 'utf8'),
  );
  return join(compiledPath, `slow-hosts-${hash('sha256', JSON.stringify([run, sources])).slice(0, 24)}.json`);
}

function format({ medianMs, longestMs, movesCount, duplicatesCount, isBackupMissing }: Outcome): string {
  const figures = [medianMs, longestMs, movesCount, isBackupMissing ? '-' : duplicatesCount];
  return figures.map((figure, i) => `${figure}`.padStart(i < 2 ? 6 : 3)).join('');
}

/** Each row has the runs of one case, of which the last is compared with the others. */
async function compare(rows: readonly (readonly Run[])[], workers: number): Promise<number> {
  const outcomes = new Map<Run, Outcome>();
  for (const run of rows.flat()) {
    const path = cachePathOf(run);
    if (path !== undefined && existsSync(path)) outcomes.set(run, JSON.parse(readFileSync(path, 'utf8')));
  }
  const [waiting, unprinted] = [rows.flat().filter((run) => !outcomes.has(run)), [...rows]];
  let worseCount = 0;
  const print = (): void => {
    while (unprinted[0]?.every((run) => outcomes.has(run))) {
      const row = unprinted.shift() as readonly Run[];
      const all = row.map((run) => outcomes.get(run) as Outcome);
      const worse = regressionsOf(all.at(-1) as Outcome, all.slice(0, -1));
      if (worse.length > 0) worseCount++;
      console.log(
        `${row[0]?.name.padEnd(40)}${all.map(format).join(' |')}${worse.length > 0 ? `  WORSE: ${worse}` : ''}`,
      );
    }
  };
  const titles = rows[0]?.map(({ versions }) => `${versions}`.padStart(18)).join(' |');
  console.log(`${'median ms, longest ms, moves, duplicates'}${titles}`);
  print();
  mkdirSync(compiledPath, { recursive: true });
  const signal = interruption();
  await runInWorkers<Run, Outcome | string>({
    workerPath: join(import.meta.dirname, 'worker.ts'),
    workers,
    signal,
    nextTask: () => waiting.shift(),
    lost: (_, failure) => failure,
    onReport: (outcome, run) => {
      if (typeof outcome === 'string') {
        console.log(`${run.name} failed on ${run.versions}: ${outcome}`);
        return false;
      }
      const path = cachePathOf(run);
      if (path !== undefined) writeFileSync(path, JSON.stringify(outcome));
      outcomes.set(run, outcome);
      print();
      return true;
    },
  });
  console.log(`${rows.length - unprinted.length} of ${rows.length} cases played, ${worseCount} clearly worse`);
  return signal.aborted ? interruptedStatus : Number(worseCount + unprinted.length > 0);
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), { ...options, help: flag });
  const names = caseNames.filter((name) => new RegExp(values.cases ?? '').test(name));
  if (names.length === 0) throw new UsageError('--cases matches no case; --list prints their names');
  if (values.help || values.list) {
    console.log(values.help ? usage : names.join('\n'));
    return 0;
  }
  const [seed, code] = [wholeNumber('seed', values.seed ?? '1', 0), versionsIn(values.code ?? 'current')];
  if (values.trace) {
    for (const name of names) console.log(format(await play({ name, versions: code, seed }, new RunLog(console.log))));
    return 0;
  }
  const columns = [...versionsIn(values.against ?? '0.9.1').map((version) => [version]), code];
  const rows = names.map((name) => columns.map((versions) => ({ name, versions, seed })));
  return compare(rows, wholeNumber('workers', values.workers ?? '2'));
});
