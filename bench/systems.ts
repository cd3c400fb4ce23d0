import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { formatProperties, parseProperties } from '@naru/config';
import { CertificateAuthority } from '@naru/runtime/certificates';
import type { ApacheKafkaOptions } from '../tests/harness/apache-kafka.ts';
import { Unavailable } from '../tests/harness/installed.ts';
import { startLocalCluster } from '../tests/harness/local-cluster.ts';
import { waitUntil } from '../tests/harness/wait.ts';
import { release, startApacheCluster } from './kafka/apache-cluster.ts';
import { costOf } from './usage.ts';

export type Settings = Readonly<Record<string, string>>;

export interface SystemOptions {
  /** The brokers' settings that differ from the defaults. */
  readonly settings?: Settings;
  /** As in a deployment: TLS with SCRAM for clients, mutual TLS between brokers, and the authorizer. */
  readonly isSecure?: boolean;
  /** Runs Naru from another checkout. */
  readonly checkout?: string | undefined;
}

/** Three brokers of Naru or of Apache Kafka, so that one measurement can run on both. */
export interface System extends AsyncDisposable {
  readonly bootstrapServers: string;
  /** What the SDK and the Java client need to connect. */
  readonly clientSettings: Settings & { readonly 'bootstrap.servers': string };
  /** All running server processes, which includes Naru's coordinators. Kafka's controllers run inside its brokers. */
  readonly pids: readonly number[];
  /** In the order of the brokers' ids, which begin at 1. */
  readonly brokerPids: readonly number[];
  /** Starts a broker that has exited. It may resolve before the broker is ready. */
  startBroker(id: number): Promise<void>;
  /** Stops all nodes in order. Kafka has no such order, because its controllers would stop with its brokers. */
  readonly stop?: () => Promise<void>;
}

export async function startNaru({ settings = {}, isSecure = false, checkout }: SystemOptions = {}): Promise<System> {
  const other = checkout && (await import(resolve(checkout, 'tests/harness/local-cluster.ts')));
  const start: typeof startLocalCluster = other ? other.startLocalCluster : startLocalCluster;
  const cluster = await start({ brokerSettings: settings, isSecure });
  const login = isSecure ? readFileSync(join(cluster.dataDirectory, 'client.properties'), 'utf8') : '';
  const pidsOf = (prefix: string): number[] =>
    cluster.supervisor.statuses.filter(({ name }) => name.startsWith(prefix)).flatMap(({ pid }) => pid ?? []);
  return {
    bootstrapServers: cluster.bootstrapServers,
    clientSettings: { ...parseProperties(login), 'bootstrap.servers': cluster.bootstrapServers },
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

/** The controllers' listener, which carries no records, stays in plaintext, and its user is anonymous. */
function kafkaSecurity(): { cluster: Partial<ApacheKafkaOptions>; broker: Settings; client: Settings } {
  const authority = new CertificateAuthority();
  const { key, certificate } = authority.issue({ subject: [['CN', 'broker']], names: ['127.0.0.1'] });
  const [mechanism, password] = ['SCRAM-SHA-512', randomUUID()];
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
  const trust = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': authority.certificate };
  return {
    cluster: {
      protocols: ['SSL', 'SASL_SSL'],
      files: { 'broker.pem': `${key}\n${certificate}` },
      formatArguments: ['--add-scram', `${mechanism}=[name=admin,password=${password}]`],
    },
    broker: {
      ...trust,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': 'broker.pem',
      'inter.broker.listener.name': 'SSL',
      'listener.name.ssl.ssl.client.auth': 'required',
      'sasl.enabled.mechanisms': mechanism,
      'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config': `${login};`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:CN=broker;User:ANONYMOUS',
    },
    client: {
      ...trust,
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': mechanism,
      'sasl.jaas.config': `${login} username="admin" password="${password}";`,
    },
  };
}

export async function startKafka({ settings, isSecure }: SystemOptions = {}): Promise<System> {
  const security = isSecure ? kafkaSecurity() : undefined;
  const properties = formatProperties({ ...security?.broker, ...settings });
  const kafka = await startApacheCluster({ ...security?.cluster, properties });
  const bootstrapServers = kafka.servers(isSecure ? 'SASL_SSL' : 'PLAINTEXT');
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
    bootstrapServers,
    clientSettings: { ...security?.client, 'bootstrap.servers': bootstrapServers },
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

/** Waits for an interval in which the servers use less than half of a core, or until the timeout. */
export async function untilQuiet({ pids }: System, timeoutMs = 15_000, intervalMs = 1_000): Promise<void> {
  const cpuMs = async (): Promise<number> => 1_000 * (await costOf(pids, () => delay(intervalMs))).cpuSeconds;
  await waitUntil(async () => !((await cpuMs()) >= intervalMs / 2), timeoutMs, 0);
}

/** Requests may fail while leaders change, so an error counts as "not yet". */
export async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  let lastError = 'none';
  const attempt = (): Promise<boolean> =>
    condition().catch((error: Error) => {
      lastError = error.message;
      return false;
    });
  if (!(await waitUntil(attempt, 180_000, 100))) throw new Error(`timeout until ${what}; last error: ${lastError}`);
}
