import type { ConfigInput, JaasFile } from '@naru/config';
import { runService, type Service } from '@naru/service-process';
import type { BrokerConfig } from './config/broker-config.ts';
import { readBrokerConfig } from './config/process-config.ts';
import { parseServerConfig, type ServerHost } from './config/server-defaults.ts';
import { type CoordinatorStart, service, startRoles } from './main.ts';
import { withWritableNodeDirectory } from './start/node-directory.ts';

/** The settings that the coordinator takes from the broker. Without a broker, it also serves the HTTP port. */
function sharedSettings(config: BrokerConfig): ConfigInput {
  const http = { 'metrics.host': config['metrics.host'], 'metrics.port': config['metrics.port'] };
  return { 'coordinator.transport': config['coordinator.transport'], ...(config.ownCoordinator?.isAlone && http) };
}

/** Runs `naru server`: a broker and a coordinator in one process. Resolves with the exit status. */
export function main(argv: readonly string[], startCoordinator: CoordinatorStart, host: ServerHost): Promise<number> {
  const parse = (input: ConfigInput, jaas?: JaasFile): BrokerConfig => parseServerConfig(input, jaas, host);
  const start: Service<BrokerConfig>['start'] = async (runtime, config, edges) => {
    const node = await startRoles(runtime, config, edges, (_, settings, ownEdges) =>
      startCoordinator(runtime, { ...settings, ...sharedSettings(config) }, ownEdges),
    );
    // Testcontainers and scripts wait for these phrases of Kafka's log, regardless of the log level.
    edges.onNotice({ line: 'Transitioning from RECOVERY to RUNNING; Kafka Server started', conditions: [] });
    return { ...node, name: 'server' };
  };
  return runService(
    {
      ...service,
      name: 'server',
      parse: (input) => parse(input),
      parseWithEnvironment: (given, sources) => withWritableNodeDirectory(readBrokerConfig(given, sources, parse)),
      start,
    },
    argv,
  );
}
