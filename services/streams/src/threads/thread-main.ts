// The code that runs inside a worker thread.
import { parentPort, workerData } from 'node:worker_threads';
import type { ClientLogger } from '@naru/client';
import { createClientRuntime, Lifetime } from '@naru/client/internal';
import { StateDirectory } from '../stores/engine/state-directory.ts';
import { Worker } from '../worker/worker.ts';
import { type Call, packError, type ThreadMessage, type ThreadStart } from './messages.ts';
import { type TopologyModule, topologyOf, withExports } from './topology-module.ts';

/**
 * The entry script of a thread. It loads the application's module, which loads this package, which sets `serve`. This
 * avoids a path to this file, which a bundler would change, and runs the topology in the code that built it.
 */
export const threadProgram = `
import('node:worker_threads').then(async ({ workerData: { naruStreams } }) => {
  const loaded = await import(naruStreams.module);
  if (!naruStreams.serve) throw new Error(naruStreams.module + ' must load all of naru/streams: keep it out of bundles');
  await naruStreams.serve(naruStreams, loaded);
});`;

if (workerData?.naruStreams !== undefined) workerData.naruStreams.serve = serve;

async function serve(start: ThreadStart, loaded: TopologyModule): Promise<void> {
  const { module, settings, thread, directory, closing } = start;
  const topology = await topologyOf(module, loaded);
  const runtime = createClientRuntime();
  let worker: Worker | undefined;
  parentPort?.on('message', async ({ id, method, argv }: Call) => {
    try {
      worker ??= new Worker({
        topology,
        settings: withExports(settings, loaded),
        thread,
        lifetime: new Lifetime(runtime.timers, closing),
        directory: new StateDirectory(directory),
        runtime,
        logger: { debug: logAs('debug'), info: logAs('info'), warn: logAs('warn'), error: logAs('error') },
        onStatus: (status) => post({ kind: 'status', status }),
        onRestore: (progress) => post({ kind: 'restore', progress }),
      });
      post({ kind: 'result', id, result: await Reflect.apply(worker[method], worker, argv) });
    } catch (error) {
      post({ kind: 'error', id, error: packError(error) });
    }
  });
}

function logAs(level: keyof ClientLogger): ClientLogger['info'] {
  return ({ err, ...fields }: { readonly err?: unknown }, message) =>
    post({ kind: 'log', level, fields, err: err === undefined ? undefined : packError(err), message });
}

function post(message: ThreadMessage): void {
  parentPort?.postMessage(message);
}
