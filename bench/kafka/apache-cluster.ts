import { ApacheKafka, type ApacheKafkaOptions } from '../../tests/harness/apache-kafka.ts';
import { KafkaRelease } from '../../tests/harness/kafka-release.ts';

/** A cluster of either system. */
export type Cluster = AsyncDisposable & { readonly bootstrapServers: string };

/** Every benchmark compares Naru with this release. */
export const release = new KafkaRelease('4.4.0');

/** The CPU time of a thread cannot be read after it has ended. */
export const keepCompilerThreads = '-XX:-UseDynamicNumberOfCompilerThreads';

/** The heap size and garbage collector of Kafka's start script. */
const javaOptions = ['-Xms1G', '-Xmx1G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', keepCompilerThreads];

/**
 * Linux can divide the cores among sessions before it divides them among threads. Each node of Naru has its own
 * session, so each node of Kafka gets one too.
 */
const launcher = process.platform === 'linux' ? ['setsid'] : [];

/**
 * Starts three brokers. With its defaults, Kafka acknowledges records once they are in the page cache of the replicas.
 */
export async function startApacheCluster(options: Partial<ApacheKafkaOptions> = {}): Promise<ApacheKafka> {
  return ApacheKafka.start({ classPath: await release.classPath(), javaOptions, launcher, nodes: 3, ...options });
}
