import { Client } from '@naru/client';
import { Unavailable } from '../tests/harness/installed.ts';
import { startLocalCluster } from '../tests/harness/local-cluster.ts';
import { waitUntil } from '../tests/harness/wait.ts';
import { release, startApacheCluster } from './kafka/apache-cluster.ts';

/** Three brokers of Naru or of Apache Kafka with default settings, so that one measurement can run on both. */
export interface System extends AsyncDisposable {
  readonly bootstrapServers: string;
  /** All running server processes, which includes Naru's coordinators. Kafka's controllers run inside its brokers. */
  readonly pids: readonly number[];
  /** In the order of the brokers' ids, which begin at 1. */
  readonly brokerPids: readonly number[];
  /** Starts a broker that has exited. It may resolve before the broker is ready. */
  startBroker(id: number): Promise<void>;
  /** Stops all nodes in order. Kafka has no such order, because its controllers would stop with its brokers. */
  readonly stop?: () => Promise<void>;
}

export async function startNaru(): Promise<System> {
  const cluster = await startLocalCluster();
  const pidsOf = (prefix: string): number[] =>
    cluster.supervisor.statuses.filter(({ name }) => name.startsWith(prefix)).flatMap(({ pid }) => pid ?? []);
  return {
    bootstrapServers: cluster.bootstrapServers,
    get pids() {
      return pidsOf('');
    },
    get brokerPids() {
      return pidsOf('broker');
    },
    startBroker: (id) => cluster.supervisor.restart(`broker-${id}`),
    stop: () => cluster.supervisor.stop(),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

export async function startKafka(): Promise<System> {
  const kafka = await startApacheCluster();
  // The first answer may come before all brokers have registered.
  await using client = new Client({ bootstrapServers: kafka.bootstrapServers, logger: false });
  const brokers = (): Promise<number> =>
    client
      .admin()
      .describeCluster()
      .then(
        ({ brokers }) => brokers.length,
        () => 0,
      );
  await waitUntil(async () => (await brokers()) === 3, 60_000, 200);
  const pids = (): number[] =>
    kafka.programs.filter(({ isRunning }) => isRunning).map(({ child }) => child.pid as number);
  return {
    bootstrapServers: kafka.bootstrapServers,
    get pids() {
      return pids();
    },
    get brokerPids() {
      return pids();
    },
    startBroker: async (id) => kafka.startNode(id),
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
