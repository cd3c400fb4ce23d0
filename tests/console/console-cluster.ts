import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addUser, type Broker, type BrokerConfig, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client, type NewAcl } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { addConsole } from '../../services/broker/src/console/add-console.ts';
import { ApiClient } from './api-client.ts';

const host = '127.0.0.1';

type Settings = Readonly<Record<string, unknown>>;

/**
 * The users of a secured cluster. `admin` is a super user, `reader` may read the topics and groups whose names begin
 * with `orders`, and `nobody` has no permissions.
 */
export const passwords = { admin: 'admin-secret', reader: 'reader-secret', nobody: 'nobody-secret' } as const;
export type UserName = keyof typeof passwords;

const readerAcls = (['topic', 'group'] as const).map(
  (type): NewAcl => ({
    pattern: { type, name: 'orders', patternType: 'prefixed' },
    entry: { principal: 'User:reader', operation: 'read' },
  }),
);

/** Brokers with their consoles in this process, on free ports of the loopback interface. */
export class ConsoleCluster implements AsyncDisposable {
  readonly directory: string;
  readonly #coordinator: Coordinator;
  readonly #settings: Settings;
  readonly #nodes = new Map<number, { readonly broker: Broker; readonly close: () => Promise<void> }>();
  /** The ports of each broker, which stay the same across restarts. */
  readonly #ports = new Map<number, { readonly client: number; readonly http: number }>();
  readonly #clients = new Map<UserName, Client>();
  #authority: CertificateAuthority | undefined;

  private constructor(directory: string, coordinator: Coordinator, settings: Settings) {
    this.directory = directory;
    this.#coordinator = coordinator;
    this.#settings = settings;
  }

  static async start(brokers: number, settings: Settings = {}): Promise<ConsoleCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'naru-console-'));
    const runtime = createNodeRuntime();
    const ports = { 'listen.host': host, 'client.port': 0, 'peer.port': 0 };
    const config = parseCoordinatorConfig({ 'node.id': 1, 'data.dir': join(directory, 'coordinator'), ...ports });
    await runtime.disk.makeDirectory(config['data.dir']);
    const cluster = new ConsoleCluster(directory, await createCoordinator(runtime, config), settings);
    for (let id = 1; id <= brokers; id++) await cluster.startBroker(id);
    return cluster;
  }

  /** Starts brokers with TLS, SCRAM and ACLs, and creates the users in `passwords`. */
  static async startSecured(brokers: number, settings: Settings = {}): Promise<ConsoleCluster> {
    const cluster = await ConsoleCluster.start(0, settings);
    cluster.#authority = new CertificateAuthority('Console tests');
    const config = await cluster.#configOf(1);
    for (const [name, password] of Object.entries(passwords)) {
      await addUser(createNodeRuntime(), config, { name, password, mechanism: 'SCRAM-SHA-512' });
    }
    for (let id = 1; id <= brokers; id++) await cluster.startBroker(id);
    await cluster.client().admin().createAcls(readerAcls).orThrow();
    return cluster;
  }

  get bootstrapServers(): string {
    return [...this.#ports.values()].map(({ client }) => `${host}:${client}`).join(',');
  }

  /** The certificate of the CA of a secured cluster. */
  get ca(): string | undefined {
    return this.#authority?.certificate;
  }

  /** Where a broker serves its console. */
  url(id = 1): string {
    return `${this.ca === undefined ? 'http' : 'https'}://${host}:${this.#ports.get(id)?.http}`;
  }

  issue(name: string): { readonly certificate: string; readonly key: string } {
    return (this.#authority as CertificateAuthority).issue({ subject: [['CN', name]], names: [host, 'localhost'] });
  }

  broker(id: number): Broker {
    return this.#nodes.get(id)?.broker as Broker;
  }

  /** The settings with which the SDK, Streams, Connect or the registry connect as a user. */
  clientSettings(user: UserName = 'admin'): Record<string, string> {
    if (this.ca === undefined) return { 'bootstrap.servers': this.bootstrapServers };
    return {
      'bootstrap.servers': this.bootstrapServers,
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.location': join(this.directory, 'ca.pem'),
      'sasl.mechanism': 'SCRAM-SHA-512',
      'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${passwords[user]}";`,
    };
  }

  /** The SDK client of a user. It is closed with the cluster. */
  client(user: UserName = 'admin'): Client {
    const client = this.#clients.get(user) ?? new Client({ ...this.clientSettings(user), logger: false });
    this.#clients.set(user, client);
    return client;
  }

  /** A client of the console's API that has not signed in. */
  api(id = 1, localAddress?: string): ApiClient {
    return new ApiClient(this.url(id), { ca: this.ca, localAddress });
  }

  signIn(user: UserName, id = 1): Promise<ApiClient> {
    return this.api(id).signIn({ user, password: passwords[user] });
  }

  /** The entries that the audit logs of all brokers contain so far. */
  async auditEntries(): Promise<Record<string, unknown>[]> {
    const read = (id: number) => readFile(join(this.directory, `broker-${id}`, 'audit.log'), 'utf8').catch(() => '');
    const logs = await Promise.all(Array.from(this.#ports.keys(), read));
    return logs.flatMap((log) => log.split('\n').slice(0, -1)).map((line) => JSON.parse(line));
  }

  async startBroker(id: number, settings: Settings = {}): Promise<void> {
    const runtime = createNodeRuntime();
    const config = await this.#configOf(id, settings);
    await runtime.disk.makeDirectory(join(this.directory, `broker-${id}`));
    const broker = await createBroker(runtime, config);
    const console = addConsole(runtime, config, broker);
    this.#ports.set(id, {
      client: broker.endpoints[0]?.address.port as number,
      http: broker.http?.address.port as number,
    });
    const close = async (): Promise<void> => {
      await console?.close();
      await broker.close({ controlled: true });
    };
    this.#nodes.set(id, { broker, close });
  }

  async stopBroker(id: number): Promise<void> {
    await this.#nodes.get(id)?.close();
    this.#nodes.delete(id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(Array.from(this.#clients.values(), (client) => client.close({ timeoutMs: 1_000 })));
    await Promise.all([...this.#nodes.keys()].map((id) => this.stopBroker(id)));
    await this.#coordinator.close();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #configOf(id: number, settings: Settings = {}): Promise<BrokerConfig> {
    const { client = 0, http = 0 } = this.#ports.get(id) ?? {};
    return parseBrokerConfig({
      'broker.id': id,
      'log.dirs': join(this.directory, `broker-${id}`),
      listeners: `PLAINTEXT://${host}:${client}`,
      'metrics.port': http,
      'coordinator.connect': `${host}:${this.#coordinator.clientAddress.port}`,
      'group.initial.rebalance.delay.ms': 0,
      'offsets.topic.num.partitions': 3,
      'transaction.state.log.num.partitions': 3,
      ...(this.#authority && (await this.#securityOf(id, client, this.#authority))),
      ...this.#settings,
      ...settings,
    });
  }

  async #securityOf(id: number, port: number, authority: CertificateAuthority): Promise<Settings> {
    const { certificate, key } = this.issue(`broker-${id}`);
    const [keystore, truststore] = [join(this.directory, `broker-${id}.pem`), join(this.directory, 'ca.pem')];
    await writeFile(keystore, certificate + key);
    if (this.#ports.size === 0) await writeFile(truststore, authority.certificate);
    return {
      listeners: `CLIENT://${host}:${port},INTERNAL://${host}:0`,
      'listener.security.protocol.map': 'CLIENT:SASL_SSL,INTERNAL:SSL',
      'inter.broker.listener.name': 'INTERNAL',
      'listener.name.internal.ssl.client.auth': 'required',
      'ssl.keystore.location': keystore,
      'ssl.truststore.location': truststore,
      'broker.principals': 'User:CN=broker-{id}',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    };
  }
}
