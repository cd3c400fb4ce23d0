import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { keepLogs } from '../logs.ts';
import { type NodeKind, type Settings, writeProperties } from '../node-process.ts';
import { freePortOffset } from '../ports.ts';
import { launcher, Program } from '../processes.ts';
import { Bucket, bucketEnvironment } from './bucket.ts';
import { chunks, host, patienceMs, Retriable, retry, Wire } from './wire.ts';

export interface ClusterOptions {
  /** The default is 400. */
  readonly heapMiB?: number;
  /** A directory that outlives the cluster. It may contain the data of an earlier one. */
  readonly directory?: string;
  readonly settings?: Settings | undefined;
  /** Added to `NODE_OPTIONS`. */
  readonly nodeOptions?: string;
}

export interface Node {
  readonly kind: NodeKind;
  readonly id: number;
  readonly name: string;
  readonly directory: string;
}

export const patiently = { timeoutMs: patienceMs };
const ids = [1, 2, 3];
/** Those of a local cluster with six brokers, of which the last three lend their ports to TLS and the bucket. */
const basePorts = {
  coordinator: 2181,
  peer: 2888,
  client: 9092,
  internal: 9093,
  secure: 9122,
  bucket: 9123,
  brokerHttp: 9404,
  coordinatorHttp: 9405,
};

/** Three brokers and three coordinators with the settings of the playbooks. Nothing restarts a node that ends. */
export class DeployedCluster implements AsyncDisposable {
  readonly directory: string;
  readonly nodes: readonly Node[];
  readonly brokers: readonly Node[];
  readonly ports: readonly number[];
  readonly bootstrapServers: string;
  readonly wire: Wire;
  readonly client: Client;
  readonly bucket: Bucket;
  isScraped = true;
  readonly #options: ClusterOptions;
  readonly #portOffset: number;
  readonly #running = new Map<Node, Program>();
  readonly #ended = Promise.withResolvers<never>();
  readonly #scrapes = setInterval(() => {
    if (this.isScraped) for (const node of this.#running.keys()) this.get(node, 'metrics').catch(() => {});
  }, 15_000);

  /** Does not start the nodes. */
  static async prepare(options: ClusterOptions = {}): Promise<DeployedCluster> {
    const directory = options.directory ?? mkdtempSync(join(tmpdir(), 'naru-aged-'));
    if (!existsSync(join(directory, 'port-offset'))) {
      const untilMs = Date.now() + 365 * 86_400_000;
      const authority = new CertificateAuthority('aged', { untilMs });
      const { certificate, key } = authority.issue({ subject: [['CN', 'broker']], names: [host], untilMs });
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, 'ca.pem'), authority.certificate);
      writeFileSync(join(directory, 'broker.pem'), certificate + key, { mode: 0o600 });
      writeFileSync(join(directory, 'port-offset'), String(await freePortOffset(6, 3)));
    }
    const cluster = new DeployedCluster(directory, options);
    await cluster.bucket.open();
    return cluster;
  }

  private constructor(directory: string, options: ClusterOptions) {
    this.directory = directory;
    this.#options = options;
    this.#portOffset = Number(readFileSync(join(directory, 'port-offset'), 'utf8'));
    this.nodes = (['coordinator', 'broker'] as const).flatMap((kind) =>
      ids.map((id) => ({ kind, id, name: `${kind}-${id}`, directory: join(directory, `${kind}-${id}`) })),
    );
    this.brokers = this.nodes.filter(({ kind }) => kind === 'broker');
    this.ports = ids.map((id) => this.port('client', id));
    this.bootstrapServers = this.ports.map((port) => `${host}:${port}`).join();
    this.wire = new Wire(this.ports);
    this.client = new Client({ bootstrapServers: this.bootstrapServers, clientId: 'aged', logger: false });
    this.bucket = new Bucket(join(directory, 'bucket'), this.port('bucket', 1));
    this.#ended.promise.catch(() => {});
  }

  port(use: keyof typeof basePorts, id: number): number {
    return basePorts[use] + 10 * (id - 1) + this.#portOffset;
  }

  pidsOf(nodes: readonly Node[]): number[] {
    return nodes.flatMap((node) => this.#running.get(node)?.child.pid ?? []);
  }

  /** Fails as soon as any node has ended by itself. */
  survive<Result>(work: () => Promise<Result>): Promise<Result> {
    return Promise.race([this.#ended.promise, work()]);
  }

  /** Starts nodes, and waits until all replicas are in sync. */
  async start(nodes = this.nodes, settings: Settings = {}): Promise<void> {
    for (const kind of ['coordinator', 'broker'])
      await Promise.all(nodes.filter((node) => node.kind === kind).map((node) => this.#start(node, settings)));
    await this.waitUntilInSync();
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL', nodes = this.nodes): Promise<void> {
    await Promise.all(
      nodes.map(async (node) => {
        const program = this.#running.get(node);
        this.#running.delete(node);
        const status = await program?.stop(signal, patienceMs);
        if (signal === 'SIGTERM') assert.equal(status, 0, `${node.name} ${program?.exitReason}`);
      }),
    );
  }

  waitUntilInSync(): Promise<void> {
    return retry(async () => {
      for (const port of this.ports) {
        const { brokers, topics } = await this.wire.call(port, apis.metadata, 9, { topics: null });
        const behind = topics.find(({ partitions }) =>
          partitions.some((one) => one.isrNodes.length < one.replicaNodes.length),
        );
        if (behind || brokers.length < ids.length) throw new Retriable(`${behind?.name ?? 'a broker'} is not in sync`);
      }
    });
  }

  async createTopics(names: readonly string[], partitions: number, configs: Settings = {}): Promise<void> {
    for (const topics of chunks(
      names.map((name) => ({ name, partitions, configs })),
      Math.ceil(300 / partitions),
    ))
      await this.client
        .admin()
        .createTopics(topics, { ...patiently, ifNotExists: true })
        .orThrow();
  }

  /** Reads a path of a node's HTTP port. */
  async get({ kind, id }: Node, path: string): Promise<string> {
    const response = await fetch(`http://${host}:${this.port(`${kind}Http`, id)}/${path}`);
    const text = await response.text();
    assert(response.ok, `${path}: ${text}`);
    return text;
  }

  /** The sum of a metric without labels over all brokers. */
  async metric(name: string): Promise<number> {
    const texts = await Promise.all(this.brokers.map((node) => this.get(node, 'metrics')));
    return texts.reduce((sum, text) => sum + Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)?.[1]), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#scrapes);
    this.wire[Symbol.dispose]();
    await this.stop('SIGKILL');
    this.bucket[Symbol.dispose]();
    await this.client.close({ timeoutMs: 0 });
    keepLogs(this.directory);
    if (this.#options.directory === undefined) rmSync(this.directory, { recursive: true, force: true });
  }

  async #start(node: Node, overrides: Settings): Promise<void> {
    const { kind, id, name, directory } = node;
    const { heapMiB = 400, nodeOptions = '', settings } = this.#options;
    const own =
      kind === 'broker'
        ? { ...this.#brokerSettings(node), ...settings, ...overrides }
        : this.#coordinatorSettings(node);
    const common = { 'host.id': `host-${id}`, 'metrics.port': this.port(`${kind}Http`, id) };
    mkdirSync(directory, { recursive: true });
    const file = writeProperties(join(directory, 'node.properties'), { ...common, ...own });
    const program = new Program(launcher('naru'), [kind, '--config', file], {
      cwd: directory,
      env: { ...bucketEnvironment, NODE_OPTIONS: `--max-old-space-size=${heapMiB} ${nodeOptions}` },
      logFile: join(directory, 'output.txt'),
    });
    this.#running.set(node, program);
    void program.exited.then(() => {
      const cause = /^FATAL.*/m.exec(program.stderr)?.[0] ?? program.output.slice(-1_000);
      if (this.#running.get(node) === program) this.#ended.reject(new Error(`${name} ${program.exitReason}\n${cause}`));
    });
    await program.waitUntilReady(name, () => /^ready/m.test(program.stdout), patienceMs);
  }

  #coordinatorSettings({ id, directory }: Node): Settings {
    const members = ids.map((i) => `${i}@${host}:${this.port('peer', i)}:${this.port('coordinator', i)}`).join();
    return {
      'node.id': id,
      'data.dir': join(directory, 'data'),
      'listen.host': host,
      'client.port': this.port('coordinator', id),
      'peer.port': this.port('peer', id),
      members,
    };
  }

  #brokerSettings({ id, directory }: Node): Settings {
    const uses = ['client', 'internal', 'secure'] as const;
    return {
      'broker.id': id,
      'log.dirs': join(directory, 'data'),
      'coordinator.connect': ids.map((i) => `${host}:${this.port('coordinator', i)}`).join(),
      listeners: uses.map((use) => `${use.toUpperCase()}://${host}:${this.port(use, id)}`).join(),
      'listener.security.protocol.map': 'CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,SECURE:SASL_SSL',
      'inter.broker.listener.name': 'INTERNAL',
      'default.replication.factor': 3,
      'offsets.topic.replication.factor': 3,
      'min.insync.replicas': 2,
      'ssl.keystore.location': join(this.directory, 'broker.pem'),
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'console.enable': 'true',
      'console.authentication.enable': 'false',
      // A run must see the work that a deployment does every five or ten minutes.
      'log.retention.check.interval.ms': 10_000,
      'offsets.retention.check.interval.ms': 20_000,
    };
  }
}
