import { Metrics, silentLogger } from '@naru/observability';
import { createNodeRuntime } from '@naru/runtime/node';
import { startServer } from '../../services/schema-registry/src/server/server.ts';
import { parseRegistryConfig } from '../../services/schema-registry/src/server/settings.ts';

export interface TestRegistry extends AsyncDisposable {
  readonly url: string;
}

/** Starts an instance of the registry in this process, on a free port. */
export async function startRegistry(
  bootstrapServers: string,
  settings: Readonly<Record<string, unknown>> = {},
): Promise<TestRegistry> {
  const config = parseRegistryConfig({
    listeners: 'http://127.0.0.1:0',
    'kafkastore.bootstrap.servers': bootstrapServers,
    ...settings,
  });
  const server = await startServer(createNodeRuntime(), config, { logger: silentLogger, metrics: new Metrics() });
  const url = config.values.listeners[0]!.replace(/\d+$/, String(server.clientAddress.port));
  return { url, [Symbol.asyncDispose]: server.close };
}

/** Sends a request such as `GET /subjects`, and returns the JSON of the response, which may be an error. */
export async function call(url: string, request: string, body?: unknown): Promise<Record<string, unknown>> {
  const [method = '', path] = request.split(' ');
  const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
  return (await response.json()) as Record<string, unknown>;
}

/** Returns the Avro schema of a record with these fields. */
export function record(name: string, ...fields: readonly object[]): { readonly schema: string } {
  return { schema: JSON.stringify({ type: 'record', name, fields }) };
}
