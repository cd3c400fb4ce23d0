import { serdes, type Worker, type WorkerOptions } from '@naru/client';
import { listener } from '../callbacks.ts';
import { expectToSettle, watched } from '../calls.ts';
import { finish, Inputs } from '../model/inputs.ts';
import type { Program } from '../program.ts';
import { groupId } from '../stage.ts';
import { deadLetterFunction, deserializers, Handler } from './handlers.ts';
import { clientOptions, shutDown, startClient } from './lifecycle.ts';
import { slowWorker } from './steady.ts';

/** After its time limit, a worker waits a second for the leaders, and as long for the coordinator. */
const closeGraceMs = 2_000;

export async function workerProgram(program: Program): Promise<void> {
  if (program.inTurn([false, true, false, false, false])) return slowWorker(program);
  const { stage, sdk } = program;
  const inputs = new Inputs(program);
  await stage.createTopics('in', 'other', 'dead');
  await inputs.write();
  await stage.committed();

  const settings = clientOptions(program);
  const client = startClient(program, settings);
  const handler = new Handler(program, client, [new sdk.UnrecoverableError('invalid'), new sdk.PostponeError(50)]);
  const options = workerOptions(program, inputs, settings.protocol === 'naru');
  const { deadLetter, signal, value: decodes } = options;
  inputs.passesFailures = typeof deadLetter !== 'function';
  signal?.addEventListener('abort', () => (program.isClosing = true));
  const started = client.worker(options, (record, { signal }) => {
    const input = inputs.receive('a handler', record);
    if (options.orderBy && input.key !== null && !input.isDone) inputs.checkOrder(input, 'key');
    signal.addEventListener('abort', () => (input.hasFailed ||= signal.reason.name === 'JobTimeoutError'));
    // A job starts with its deserializer. Kafka's protocol cannot return an acquired job without using a delivery.
    if (settings.protocol === 'naru' && !decodes) handler.checkStart('worker', [input]);
    return handler.returned(handler.handle('worker', record, [input], signal));
  });
  const worker = watched(program, 'Worker', started);
  expectToSettle(program, 'Worker.done', worker.done);
  program.actions.push(async () => {
    worker.pause();
    await program.sleep(program.moment());
    worker.resume();
    return [worker.health(), worker.counters];
  });
  if (program.chance(0.5)) void program.sleep(program.moment()).then(() => program.act());
  if (program.chance(0.3)) void visitGroup(program, inputs);
  const isFinished = (): boolean => inputs.open().length === 0;
  await shutDown(program, [client, worker], isFinished, closeGraceMs);

  if (deadLetter === 'dead') await inputs.readLetters();
  if (!isFinished()) carefulWorker(program, inputs);
  program.check(await program.until(isFinished), 'an unfinished job is delivered again', inputs.open());
}

function workerOptions(program: Program, inputs: Inputs, mayOrder: boolean): WorkerOptions<unknown, unknown> {
  const rare = program.some(
    {
      pauseOnOutage: { failedJobs: 2, probeIntervalMs: 100 },
      rateLimit: { jobs: 3, perMs: 50 },
      skipSuperseded: true,
      checkGroupSettings: false,
      jobTimeoutMs: 300,
      signal: program.signal(),
    },
    0.35,
  );
  return {
    groupId,
    topics: ['in'],
    concurrency: program.pick([1, 4, 16]),
    retry: { attempts: program.pick([1, 2, 3]), backoffMs: program.pick([0, 50]) },
    deadLetter: program.pick([undefined, 'dead', deadLetterFunction(program, inputs)]),
    onSettled: listener(program, 'onSettled', { isAwaited: true }),
    ...deserializers(program, inputs, (input) => (input.hasFailed = true), rare.jobTimeoutMs),
    ...rare,
    ...(mayOrder && inputs.all.length === 12 && { orderBy: 'key' as const }),
  };
}

function carefulWorker(program: Program, inputs: Inputs): Worker<unknown, unknown> {
  const options = { groupId, topics: ['in'], key: serdes[inputs.keySerde](), concurrency: 4 };
  return program.stage.observer.worker<unknown, unknown>(options, (record) => {
    finish([inputs.receive('another worker', record)]);
  });
}

async function visitGroup(program: Program, inputs: Inputs): Promise<void> {
  await program.sleep(program.moment());
  const visitor = carefulWorker(program, inputs);
  await program.sleep(program.moment());
  await visitor.close();
}
