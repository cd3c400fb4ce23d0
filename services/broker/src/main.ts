import process from 'node:process';
import { countBuffersInHeapLimit } from '@naru/runtime/node';
import { runService, type Service } from '@naru/service-process';
import { createBroker } from './broker.ts';
import { type BrokerConfig, brokerConfigDefinition, parseBrokerConfig } from './config/broker-config.ts';
import type { Endpoint } from './metadata/endpoint.ts';
import { addConsole } from './observability/console-view.ts';

const service: Service<BrokerConfig> = {
  name: 'broker',
  settings: brokerConfigDefinition.settings,
  parse: parseBrokerConfig,
  nodeOf: (config) => ({
    id: config['broker.id'],
    directory: config['node.dir'] ?? config['log.dirs'],
    logLevel: config['log.level'],
    logFile: config['log.file'],
    openFilesMax: config['max.open.files'],
  }),
  remarksOn: (config) => config.remarks,
  start: async (runtime, config, edges) => {
    const broker = await createBroker(runtime, config, edges);
    const console = addConsole(runtime, config, broker);
    return {
      clientAddress: (broker.endpoints[0] as Endpoint).address,
      onFailure: (callback) => broker.onFailure(callback),
      close: async () => {
        await console?.close();
        await broker.close({ controlled: true });
      },
    };
  },
  closeTimeoutMs: 25_000,
};

/** Runs one broker and resolves with its exit status. */
export function main(argv: readonly string[]): Promise<number> {
  countBuffersInHeapLimit();
  return runService(service, argv);
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
