/** Records the responses of Java's distributed worker for `rest.test.ts`. Needs Java and Maven. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConnectCluster } from '../harness/worker-process.ts';
import { javaWorker } from './java-worker.ts';
import { exchange, prepare, recordingFile, steps, storedEntries } from './rest-scenario.ts';

/** Java's worker confirms a change before it takes effect. */
const effectMs = 5_000;

await using cluster = await ConnectCluster.start();
const worker = await cluster.startWorker(await javaWorker());
prepare(worker);
const lines: unknown[] = [];
for (const step of steps) {
  const result = await exchange(worker, step);
  lines.push(result);
  if (!result.request.startsWith('GET') && result.status < 400) await sleep(effectMs);
}
lines.push(await storedEntries(cluster.client));
writeFileSync(recordingFile, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
