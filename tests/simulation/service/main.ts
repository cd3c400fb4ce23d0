import { fileURLToPath } from 'node:url';
import {
  interruptedStatus,
  interruption,
  parseOptions,
  refuseTogether,
  runCommand,
  UsageError,
  wholeNumber,
} from '../../harness/command-line.ts';
import { RunLog } from '../swarm/run-log.ts';
import { runInWorkers } from '../sweep/pool.ts';
import { seedOfCode } from '../sweep/seed-tasks.ts';
import { limitMsOf, TaskQueue } from '../sweep/task-queue.ts';
import { serviceFaultNames } from './faults.ts';
import { workloads } from './load.ts';
import { drawCase, playCase, type ServiceCase, type ServiceReport, usualFaultMs } from './run.ts';
import { roles } from './stage.ts';

const usage = `npm run sim:service -- [--seeds 100] [--from 1|code] [--minutes 10] [--workers 2]
   Plays many seeds, by default one for each fault. The seed selects the fault and the roles of its host.
npm run sim:service -- --seed 7 [--trace]
   Plays one seed, and prints its latencies. --trace also prints what each node and client logs.
npm run sim:service -- --fault frozen,lossy [--seed 7] [--trace]
   Plays these faults on a host with all roles: ${serviceFaultNames.join(', ')}
Options of --seed and --fault:
   --roles LIST       the roles of the host: ${roles.join(', ')}
   --workloads LIST   ${workloads.join(', ')}
   --time 12000       the duration of the fault in milliseconds
Exit status 1: an invariant was violated. 2: wrong arguments. 130: interrupted.`;

const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
const sweepOptions = { seeds: text, from: text, minutes: text, workers: text };
const runOptions = { seed: text, fault: text, roles: text, workloads: text, time: text, trace: flag };
type Values = ReturnType<typeof parseOptions<typeof sweepOptions & typeof runOptions>>;

function listOf<Name extends string>(list: string, names: readonly Name[]): readonly Name[] {
  const items = list.split(',').filter(Boolean) as Name[];
  const unknown = items.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new UsageError(`'${unknown}' is not one of ${names.join(', ')}`);
  return items;
}

async function playSome(values: Values): Promise<number> {
  refuseTogether(values, Object.keys(sweepOptions), '--seed and --fault play single runs');
  const seed = wholeNumber('seed', values.seed ?? '1', 0);
  const changes = {
    ...(values.roles !== undefined && { roles: listOf(values.roles, roles) }),
    ...(values.workloads && { workloads: listOf(values.workloads, workloads) }),
    ...(values.time && { faultMs: wholeNumber('time', values.time) }),
  };
  const cases = values.fault
    ? listOf(values.fault, serviceFaultNames).map((fault) => ({ seed, fault, faultMs: usualFaultMs }))
    : [drawCase(seed)];
  let status = 0;
  for (const each of cases) {
    const log = new RunLog(values.trace ? console.log : undefined);
    const { lines, failure } = await playCase({ ...each, ...changes }, log);
    console.log([...lines, failure === undefined ? 'passed' : `VIOLATION ${failure}`].join('\n'));
    if (failure !== undefined) status = 1;
  }
  return status;
}

function* casesFrom(first: number, count: number): Generator<ServiceCase, undefined> {
  for (let seed = first; seed < first + count; seed++) yield drawCase(seed);
}

async function sweep(values: Values): Promise<number> {
  refuseTogether(values, Object.keys(runOptions), 'which need --seed or --fault');
  const first = values.from === 'code' ? seedOfCode() : wholeNumber('from', values.from ?? '1', 0);
  const countDefault = values.minutes === undefined ? serviceFaultNames.length : Number.POSITIVE_INFINITY;
  const count = values.seeds === undefined ? countDefault : wholeNumber('seeds', values.seeds);
  const queue = new TaskQueue(casesFrom(first, count), limitMsOf(values.minutes));
  const signal = interruption();
  await runInWorkers<ServiceCase, ServiceReport>({
    workerPath: fileURLToPath(new URL('./worker.ts', import.meta.url)),
    workers: wholeNumber('workers', values.workers ?? '2'),
    signal,
    nextTask: () => queue.next(),
    lost: (_, failure) => ({ lines: [], failure }),
    onReport: ({ lines, failure }, { seed, fault }) => {
      queue.finish(`--seed ${seed}`, failure);
      console.log(`seed ${seed}: ${lines[0] ?? fault}: ${failure === undefined ? 'passed' : `VIOLATION ${failure}`}`);
      if (failure !== undefined) console.log(`  npm run sim:service -- --seed ${seed} --trace`);
      return true;
    },
  });
  const isGood = queue.close('service');
  return signal.aborted ? interruptedStatus : Number(!isGood);
}

await runCommand(() => {
  const { help, ...values } = parseOptions(process.argv.slice(2), { ...sweepOptions, ...runOptions, help: flag });
  if (!help) return (values.seed ?? values.fault) === undefined ? sweep(values) : playSome(values);
  console.log(usage);
  return 0;
});
