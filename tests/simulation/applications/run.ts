import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SimulationTimeout } from '@naru/runtime/simulated';
import { Program, type Sdk } from './program.ts';
import { consumerProgram } from './programs/consumers.ts';
import { producerProgram } from './programs/producers.ts';
import { scheduleProgram } from './programs/schedules.ts';
import { streamsProgram } from './programs/streams.ts';
import { transactionProgram } from './programs/transactions.ts';
import { workerProgram } from './programs/workers.ts';
import { Stage } from './stage.ts';

/** The last digit of a seed selects the kind. */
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
} satisfies Record<string, (program: Program) => Promise<void>>;

export type Kind = keyof typeof programs;
export const kinds = Object.keys(programs) as readonly Kind[];
export const kindOf = (seed: number): Kind => kinds[seed % kinds.length] as Kind;

/** Loads the SDK of a checkout. The broker and the model are always those of this checkout. */
export async function loadSdk(root = join(import.meta.dirname, '../../..')): Promise<Sdk> {
  const load = (name: string) => import(pathToFileURL(join(root, 'services', name, 'src/index.ts')).href);
  const { Streams, StreamsBuilder } = await load('streams');
  return { ...(await load('client')), Streams, StreamsBuilder };
}

/** Runs the program of a seed on a new cluster. */
export async function runProgram(seed: number, sdk: Sdk, detail?: 'transcript' | 'stacks'): Promise<Program> {
  // Stacks are slow. Dead letters also contain them, so a program would depend on its caller and its directory.
  using _stacks = replace(Error, 'stackTraceLimit', detail === 'stacks' ? 10 : 0);
  const program = new Program(seed, sdk, await Stage.start(seed), detail !== undefined);
  using _console = replace(console, 'error', (line) => program.note('  standard error:', line));
  const onUnhandled = (error: unknown, promise?: object): void => {
    const isOwn = promise !== undefined && program.ownRejections.has(promise);
    program.check(isOwn, 'no error is left unhandled', error instanceof Error ? error.stack : error);
  };
  using _rejections = replaceListeners('unhandledRejection', onUnhandled);
  using _exceptions = replaceListeners('uncaughtException', onUnhandled);
  if (program.reusesArguments) program.note('the program changes the arguments of each call afterwards');
  try {
    await program.sim.complete(programs[kindOf(seed)](program), 150_000);
  } catch (error) {
    if (error instanceof SimulationTimeout) program.check(false, 'every call settles', ...program.unsettled);
    else onUnhandled(error);
  }
  for (const failure of program.stage.cluster.failures) onUnhandled(failure);
  return program;
}

function replace<T, Key extends keyof T>(target: T, key: Key, value: T[Key]): Disposable {
  const former = target[key];
  target[key] = value;
  return { [Symbol.dispose]: () => (target[key] = former) };
}

/** The listeners of a test runner would fail the test for the program's own rejections. */
function replaceListeners(event: string, listener: (error: unknown) => void): Disposable {
  const emitter: NodeJS.EventEmitter = process;
  const former = emitter.listeners(event) as (() => void)[];
  emitter.removeAllListeners(event).on(event, listener);
  return {
    [Symbol.dispose]: () => {
      emitter.off(event, listener);
      for (const each of former) emitter.on(event, each);
    },
  };
}
