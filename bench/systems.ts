import { Unavailable } from '../tests/harness/installed.ts';
import { startLocalCluster } from '../tests/harness/local-cluster.ts';
import { release, startApacheCluster } from './kafka/apache-cluster.ts';

/** Three brokers of Naru or of Apache Kafka with default settings, so that one measurement can run on both. */
export interface System extends AsyncDisposable {
  readonly bootstrapServers: string;
  /** All server processes, which includes Naru's coordinators. Kafka's controllers run inside its brokers. */
  readonly pids: readonly number[];
  /** In the order of the brokers' ids, which begin at 1. */
  readonly brokerPids: readonly number[];
}

export async function startNaru(): Promise<System> {
  const cluster = await startLocalCluster();
  const pidsOf = (prefix: string): number[] =>
    cluster.supervisor.statuses.filter(({ name }) => name.startsWith(prefix)).map(({ pid }) => pid as number);
  return {
    bootstrapServers: cluster.bootstrapServers,
    get pids() {
      return pidsOf('');
    },
    get brokerPids() {
      return pidsOf('broker');
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

export async function startKafka(): Promise<System> {
  const kafka = await startApacheCluster();
  const pids = (): number[] => kafka.programs.map(({ child }) => child.pid as number);
  return {
    bootstrapServers: kafka.bootstrapServers,
    get pids() {
      return pids();
    },
    get brokerPids() {
      return pids();
    },
    [Symbol.asyncDispose]: () => kafka[Symbol.asyncDispose](),
  };
}

/** Returns undefined, and says what is skipped, if Java or Maven cannot provide Kafka. */
export async function ifKafkaIsAvailable<T>(what: string, work: () => Promise<T>): Promise<T | undefined> {
  try {
    await release.classPath();
    return await work();
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`Skipped ${what}: ${error.message}`);
    return undefined;
  }
}
