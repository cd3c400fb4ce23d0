import { ApacheKafka } from '../../tests/harness/apache-kafka.ts';
import { KafkaRelease } from '../../tests/harness/kafka-release.ts';

/** A cluster of either system. */
export type Cluster = AsyncDisposable & { readonly bootstrapServers: string };

/** Every benchmark compares Naru with this release. */
export const release = new KafkaRelease('4.4.0');

/** The heap size and garbage collector of Kafka's start script. */
const javaOptions = ['-Xms1G', '-Xmx1G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'];

/**
 * Starts three brokers. With its defaults, Kafka acknowledges records once they are in the page cache of the replicas.
 */
export async function startApacheCluster(): Promise<ApacheKafka> {
  return ApacheKafka.start({ classPath: await release.classPath(), javaOptions, nodes: 3 });
}
