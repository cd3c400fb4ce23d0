import { mavenClassPath } from '../../harness/installed.ts';
import type { WorkerOptions } from '../harness/worker-process.ts';

const kafkaVersion = '4.3.0';
export const javaOptions = ['-Xmx384m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

/** Returns the options that start Apache Kafka's distributed worker with its file connectors. Throws `Unavailable`. */
export async function javaWorker(): Promise<WorkerOptions> {
  const artifacts = ['runtime', 'file'].map((part) => `org.apache.kafka:connect-${part}:${kafkaVersion}`);
  // Without log4j, the worker cannot change its log level.
  artifacts.push('org.apache.logging.log4j:log4j-core:2.25.5');
  const classPath = await mavenClassPath(`connect-rest-${kafkaVersion}`, artifacts);
  const factors = ['config', 'offset', 'status'].map((kind) => [`${kind}.storage.replication.factor`, 1]);
  const main = 'org.apache.kafka.connect.cli.ConnectDistributed';
  return {
    mode: 'distributed',
    command: ['java', ...javaOptions, '-Dlog4j2.level=INFO', '-cp', classPath, main],
    settings: { 'plugin.discovery': 'service_load', ...Object.fromEntries(factors) },
  };
}
