import process from 'node:process';
import { runService, type Service } from '@naru/service-process';
import { createCoordinator } from './coordinator.ts';
import { type CoordinatorConfig, coordinatorConfigDefinition, parseCoordinatorConfig } from './coordinator-config.ts';
import { isDamage } from './quorum/errors.ts';

const service: Service<CoordinatorConfig & { readonly isDirectoryGiven: boolean }> = {
  name: 'coordinator',
  settings: coordinatorConfigDefinition.settings,
  parse: (input) => ({
    ...parseCoordinatorConfig(input),
    isDirectoryGiven: coordinatorConfigDefinition.isGiven('data.dir', input),
  }),
  remarksOn: (config) => config.remarks,
  nodeOf: (config) => ({
    id: config['node.id'],
    directory: config['data.dir'],
    data: {
      setting: 'data.dir',
      path: config['data.dir'],
      isGiven: config.isDirectoryGiven,
      markers: ['meta.json'],
      port: config['client.port'],
    },
    privatePaths: [config['data.dir']],
    logLevel: config['log.level'],
    logFile: config['log.file'],
    openFilesMax: config['max.open.files'],
    freezeTimeoutMs: config['process.freeze.timeout.ms'],
  }),
  start: async (runtime, config, edges) => {
    try {
      return await createCoordinator(runtime, config, edges);
    } catch (error) {
      throw withRecoveryStep(error);
    }
  },
  closeTimeoutMs: 10_000,
};

/** Adds the next step to the error of a damaged store. Only a single coordinator fails with it, and changes nothing. */
function withRecoveryStep(error: unknown): unknown {
  if (!isDamage(error)) return error;
  const step =
    'there is no other coordinator with a copy; restore the original file to start this node (docs/operations/recovery.md explains what can be recovered)';
  return new Error(`${error.message}; ${step}`, { cause: error });
}

/** Runs one coordinator; resolves with the exit status. */
export function main(argv: readonly string[]): Promise<number> {
  return runService(service, argv);
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
