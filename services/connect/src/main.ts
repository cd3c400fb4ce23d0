import { runService } from '@naru/service-process';
import type { Properties } from './api/plugin.ts';
import { startWorker } from './process/start-worker.ts';
import { type Mode, parseWorkerConfig, type WorkerConfig, workerSettings } from './process/worker-config.ts';

/** The time for the steps of a shutdown that follow the stop of the tasks. */
const closeMs = 15_000;

/** Runs one worker with the connectors in `files`; resolves with the exit status. */
export function main(argv: readonly string[], files: readonly string[] = [], mode?: Mode): Promise<number> {
  return runService<WorkerConfig>(
    {
      name: 'connect',
      settings: workerSettings,
      parse: (input, written) => parseWorkerConfig(input as Properties, written, mode),
      remarksOn: ({ remarks }) => remarks,
      nodeOf: ({ settings }) => {
        const setting = 'offset.storage.file.filename';
        const path = settings[setting];
        const data = path === undefined ? undefined : { setting, path, isGiven: true };
        return { data, logLevel: settings['log.level'], logFile: settings['log.file'] };
      },
      keepsUmask: true,
      start: (runtime, config, edges) => startWorker(runtime, config, edges, files),
      closeTimeoutMs: ({ settings }) => settings['task.shutdown.graceful.timeout.ms'] + closeMs,
    },
    argv,
  );
}
