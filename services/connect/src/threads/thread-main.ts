// The program of a connector's thread.
import process from 'node:process';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { createClientRuntime } from '@naru/runtime/node';
import { inspections } from '../plugins/inspection.ts';
import { type LocalRun, runTask } from '../tasks/run-task.ts';
import type { TaskHost } from '../tasks/task.ts';
import { createEnvironment, type WorkerSetup } from '../worker/environment.ts';
import { Channel, type MainCalls } from './channel.ts';

/** This module is imported dynamically, so it is a file of its own in a bundle as well. */
export const threadProgram = import.meta.url;

if (workerData?.naruConnect !== undefined) serve(workerData.naruConnect, parentPort as MessagePort);

function serve(setup: WorkerSetup, port: MessagePort): void {
  const environment = createEnvironment(setup, createClientRuntime());
  const runs = new Map<number, LocalRun>();
  // Only this thread knows which settings its plugins define as secret. The rethrown error ends the thread.
  process.on('uncaughtException', (error) => {
    throw [...runs.values()].reduce((redacted, run) => run.redact(redacted), error);
  });
  const channel: Channel<MainCalls> = new Channel(port, {
    ping: () => {},
    inspect: ({ question, config, partitions }) => inspections[question](config, environment, partitions),
    run: (id, spec) => {
      const run = runTask(spec, hostOf(id), environment);
      runs.set(id, run);
      return run.ended.finally(() => runs.delete(id));
    },
    command: (id, command) => runs.get(id)?.command(command),
  });

  function hostOf(id: number): TaskHost {
    const forward =
      (method: keyof TaskHost) =>
      (...values: readonly unknown[]) => {
        const result = channel.call('host', id, method, values);
        // Most callers expect no result.
        result.catch(() => {});
        return result;
      };
    return new Proxy({} as TaskHost, { get: (_, method) => forward(method as keyof TaskHost) });
  }
}
