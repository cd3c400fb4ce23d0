import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { WorkerProcess } from '../../connect/harness/worker-process.ts';
import { freePort } from '../../harness/ports.ts';
import { startRegistry } from '../../schema-registry/harness.ts';

/** Starts a worker that copies a file and a schema registry, and adds them to the targets in Prometheus's folder. */
export async function startServices(bootstrapServers: string, folder: string): Promise<AsyncDisposable> {
  await using services = new AsyncDisposableStack();
  const registry = services.use(await startRegistry(bootstrapServers));
  const worker = services.use(new WorkerProcess(await freePort()));
  const connectors = [
    { name: 'in', 'connector.class': 'FileStreamSource', topic: 'lines', file: import.meta.filename },
    { name: 'out', 'connector.class': 'FileStreamSink', topics: 'lines', file: join(worker.directory, 'lines.txt') },
  ];
  await worker.launch(bootstrapServers, { connectors });
  const targets = [registry, worker].map(({ url }) => new URL(url).host);
  writeFileSync(join(folder, 'targets/services.yml'), JSON.stringify([{ targets, labels: { cluster: 'local' } }]));
  return services.move();
}
