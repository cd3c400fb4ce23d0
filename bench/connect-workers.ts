import { join } from 'node:path';
import { type Settings, WorkerProcess } from '../tests/connect/harness/worker-process.ts';
import { mavenClassPath } from '../tests/harness/installed.ts';
import { writeProperties } from '../tests/harness/node-process.ts';
import { freePort } from '../tests/harness/ports.ts';
import { launcher } from '../tests/harness/processes.ts';

/** The release of Kafka Connect in the conformance tests. Its file connectors do not run on a later worker. */
export const javaVersion = '4.3.0';

export const naruWorker: readonly string[] = [launcher('connect-standalone.sh')];

/** Returns the command of Java's standalone worker, with the heap and the garbage collector of its start script. */
export async function javaWorker(name: string, plugins: readonly string[]): Promise<string[]> {
  const artifacts = [`org.apache.kafka:connect-runtime:${javaVersion}`, ...plugins, 'org.slf4j:slf4j-nop:1.7.36'];
  const classPath = await mavenClassPath(`${name}-${javaVersion}`, artifacts);
  const options = ['-Xms256M', '-Xmx2G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'];
  return ['java', ...options, '-cp', classPath, 'org.apache.kafka.connect.cli.ConnectStandalone'];
}

/** Starts either worker with the settings of Kafka's `connect-standalone.properties`, and waits until it is healthy. */
export async function startStandalone(command: readonly string[], settings: Settings): Promise<WorkerProcess> {
  const worker = new WorkerProcess(await freePort());
  const file = writeProperties(join(worker.directory, 'worker.properties'), {
    listeners: worker.url,
    'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'offset.storage.file.filename': join(worker.directory, 'connect.offsets'),
    'offset.flush.interval.ms': 10_000,
    ...settings,
  });
  const isReady = async (): Promise<boolean> => (await worker.request('GET', '/health')).status === 200;
  await worker.start({ command: [...command, file], isReady });
  return worker;
}
