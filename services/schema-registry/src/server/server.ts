import { Client } from '@naru/client';
import { healthRoutes, type Readiness, RestError, RestServer } from '@naru/http';
import type { Runtime } from '@naru/runtime';
import type { NodeEdges, RunningNode } from '@naru/service-process';
import { contentType, registryRoutes } from './routes.ts';
import type { RegistryConfig } from './settings.ts';
import { StoreReader } from './store-reader.ts';
import { StoreWriter } from './store-writer.ts';
import { within } from './time-limit.ts';
import { prepareTopic } from './topic.ts';

/** Starts one instance of the registry. Resolves when it has read all schemas. */
export async function startServer(
  runtime: Runtime,
  config: RegistryConfig,
  { logger, metrics }: Pick<NodeEdges, 'logger' | 'metrics'>,
): Promise<RunningNode> {
  const { values, properties } = config;
  const { timers } = runtime;
  const client = new Client({ 'client.id': 'schema-registry', ...config.client, runtime, logger });
  const context = { client, values, runtime, logger, metrics };
  const reader = new StoreReader(context);
  const writer = new StoreWriter(context, reader);
  const brokers = { clock: runtime.clock, admin: client.admin() };
  const rest = await RestServer.listen({
    values,
    properties,
    defaultPort: 8081,
    logger,
    metrics,
    brokers,
    timers,
    contentType,
  });
  const close = async (): Promise<void> => {
    reader.close();
    writer.close();
    await Promise.all([rest.close(), client.close({ timeoutMs: 0 })]);
  };
  let hasStarted = false;
  const started = within(timers, values['kafkastore.init.timeout.ms'], async (signal) => {
    const admin = client.admin({ defaultApiTimeoutMs: Math.max(60_000, values['kafkastore.init.timeout.ms']) });
    const { clusterId, deleteRetentionMs } = await prepareTopic(admin, values, logger);
    await admin.close();
    await reader.start(deleteRetentionMs, signal);
    hasStarted = true;
    return clusterId;
  });
  // An instance without brokers stays ready, because it still serves the schemas that it knows.
  const readiness = (): Readiness => ({
    hasStarted,
    isReady: hasStarted,
    conditions: reader.conditions,
  });
  rest.add(healthRoutes(readiness).map((route) => ({ ...route, isPublic: true })));
  rest.add(registryRoutes(context, { reader, writer, started }));
  metrics.gauge('naru_schema_registry_subjects', 'Subjects that are not deleted', () => reader.state.subjects().length);
  metrics.gauge('naru_schema_registry_schemas', 'Schemas that can be fetched by id', () => reader.state.schemaCount);
  metrics.gauge('naru_schema_registry_store_available', 'Whether the topic of the schemas can be read', () =>
    Number(hasStarted && reader.outage === undefined),
  );
  try {
    await started;
  } catch (cause) {
    await close();
    if (!(cause instanceof RestError)) throw cause;
    const { 'kafkastore.topic': topic, 'kafkastore.bootstrap.servers': servers } = values;
    const fix = "check 'kafkastore.bootstrap.servers', or raise 'kafkastore.init.timeout.ms'";
    throw new Error(`the topic ${topic} could not be read from ${servers} in time: ${fix}`, { cause });
  }
  return { clientAddress: rest.listeners[0]!, onFailure: () => {}, close };
}
