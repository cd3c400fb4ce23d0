import process from 'node:process';
import type { ConfigInput } from '@naru/config';
import { runService, type Service } from '@naru/service-process';
import { type BrokerConfig, parseBrokerConfig } from './config/broker-config.ts';
import { withKafkaForms } from './config/kafka-forms.ts';
import { readBrokerConfig } from './config/process-config.ts';
import { withServerDefaults } from './config/server-defaults.ts';
import { type CoordinatorStart, service, startRoles } from './main.ts';
import { withWritableNodeDirectory } from './start/node-directory.ts';

const parse: typeof parseBrokerConfig = (input, jaas) => {
  const forms = withKafkaForms(input);
  const { settings, remarks } = withServerDefaults(forms.settings, process.env.NARU_CONTAINER === 'true');
  const config = parseBrokerConfig(settings, jaas);
  // In a server, this setting identifies the coordinator's listener.
  const applicable = config.remarks.filter((line) => !line.startsWith('without effect: controller.listener.names ('));
  return { ...config, remarks: [...forms.remarks, ...remarks, ...applicable] };
};

/** The settings that the coordinator takes from the broker. Without a broker, it also serves the HTTP port. */
function sharedSettings(config: BrokerConfig): ConfigInput {
  const http = { 'metrics.host': config['metrics.host'], 'metrics.port': config['metrics.port'] };
  return { 'coordinator.transport': config['coordinator.transport'], ...(config.ownCoordinator?.isAlone && http) };
}

/** Runs `naru server`: a broker and a coordinator in one process. Resolves with the exit status. */
export function main(argv: readonly string[], startCoordinator: CoordinatorStart): Promise<number> {
  const start: Service<BrokerConfig>['start'] = async (runtime, config, edges) => {
    const node = await startRoles(runtime, config, edges, (_, settings) =>
      startCoordinator(runtime, { ...settings, ...sharedSettings(config) }, edges),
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
