import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { SimulationTimeout } from '@naru/runtime/simulated';
import { onUncaught } from '../../../services/client/src/testing/uncaught-errors.ts';
import { loadConnect } from './connect-code.ts';
import { plainHandler, plainLoop } from './plain/consumers.ts';
import { plainStreams } from './plain/streams.ts';
import { Program, type Sdk } from './program.ts';
import { consumerProgram } from './programs/consumers.ts';
import { producerProgram } from './programs/producers.ts';
import { scheduleProgram } from './programs/schedules.ts';
import { sinkProgram } from './programs/sinks.ts';
import { sourceProgram } from './programs/sources.ts';
import { storesProgram } from './programs/stores.ts';
import { streamsProgram } from './programs/streams.ts';
import { transactionProgram } from './programs/transactions.ts';
import { workerProgram } from './programs/workers.ts';
import { Stage } from './stage.ts';

/** The seeds take these kinds in turn. */
const programs = {
  producer: producerProgram,
  transactions: transactionProgram,
  schedules: scheduleProgram,
  records: (program) => consumerProgram(program, ['records']),
  batches: (program) => consumerProgram(program, ['batches']),
  run: (program) => consumerProgram(program, ['run']),
  mixed: (program) => consumerProgram(program, ['poll', 'poll', 'poll', 'records', 'batches', 'run']),
  'exactly-once': (program) => consumerProgram(program, 'exactly once'),
  worker: workerProgram,
  streams: streamsProgram,
  source: sourceProgram,
  sink: sinkProgram,
  stores: storesProgram,
  'plain-loop': plainLoop,
  'plain-handler': plainHandler,
  'plain-streams': plainStreams,
} satisfies Record<string, (program: Program) => Promise<void>>;

export type Kind = keyof typeof programs;
export const kinds = Object.keys(programs) as readonly Kind[];
export const kindOf = (seed: number): Kind => kinds[seed % kinds.length] as Kind;

/** Loads the SDK of a checkout. The broker and the model are always those of this checkout. */
export async function loadSdk(earlier?: string): Promise<Sdk> {
  const root = earlier ?? join(import.meta.dirname, '../../..');
  const load = (name: string) => import(pathToFileURL(join(root, 'services', name, 'src/index.ts')).href);
  const libraries = { ...(await load('streams')), ...(await load('client')), connect: await loadConnect(root) };
  return { ...libraries, isEarlier: earlier !== undefined };
}

/** Runs the program of a seed on a new cluster. */
export async function runProgram(seed: number, sdk: Sdk, detail?: 'transcript' | 'stacks'): Promise<Program> {
  // Stacks are slow. Dead letters also contain them, so a program would depend on its caller and its directory.
  using _stacks = replace(Error, 'stackTraceLimit', detail === 'stacks' ? 10 : 0);
  const program = new Program(
    seed,
    Math.floor(seed / kinds.length),
    sdk,
    await Stage.start(seed),
    detail !== undefined,
  );
  using _console = replace(console, 'error', (line) => program.note('  standard error:', line));
  const onUnhandled = (error: unknown, promise?: object): void => {
    const due = program.dueExceptions.indexOf(error);
    if (due >= 0) program.dueExceptions.splice(due, 1);
    const isOwn = due >= 0 || (promise !== undefined && program.ownRejections.has(promise));
    program.check(isOwn, 'no error is left unhandled', error instanceof Error ? error.stack : error);
  };
  using _listener = onUncaught(onUnhandled);
  if (program.reusesArguments) program.note('the program changes the arguments of each call afterwards');
  try {
    await program.sim.complete(programs[kindOf(seed)](program), 150_000);
  } catch (error) {
    if (error instanceof SimulationTimeout) program.check(false, 'every call settles', ...program.unsettled);
    else onUnhandled(error);
  }
  for (const failure of program.stage.cluster.failures) onUnhandled(failure);
  await setImmediate();
  const { dueExceptions } = program;
  program.check(dueExceptions.length === 0, 'what a callback throws after an error is uncaught', ...dueExceptions);
  return program;
}

function replace<T, Key extends keyof T>(target: T, key: Key, value: T[Key]): Disposable {
  const former = target[key];
  target[key] = value;
  return { [Symbol.dispose]: () => (target[key] = former) };
}
