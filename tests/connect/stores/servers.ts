/** Real servers on the loopback interface. Each `start` throws `Unavailable` if its server cannot be installed. */
import { rmSync, writeFileSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { join } from 'node:path';
import { paginateListObjectsV2, S3 } from '@aws-sdk/client-s3';
import { Redis } from 'ioredis';
import { mavenClassPath } from '../../harness/installed.ts';
import { freePort } from '../../harness/ports.ts';
import { obtainProgram } from '../harness/programs.ts';
import { type Launch, ServerProcess } from '../harness/server-process.ts';
import type { Settings } from '../harness/worker-process.ts';

// Workers inherit this variable, so no process asks a cloud's metadata service for credentials.
process.env.AWS_EC2_METADATA_DISABLED = 'true';

/** A server that a bulk sink writes to. */
export interface FileServer extends ServerProcess {
  /** The connector class, and the settings that lead to this server. */
  readonly settings: Settings;
  /** Returns the sorted paths of all files below a directory. */
  paths(directory: string): Promise<string[]>;
  read(path: string): Promise<Buffer>;
}

class LoopbackServer extends ServerProcess {
  readonly port: number;
  readonly url: string;

  constructor(name: string, port: number) {
    super(name);
    this.port = port;
    this.url = `http://127.0.0.1:${port}`;
  }

  protected async launch(launch: Launch): Promise<this> {
    await this.start(launch).catch(async (error) => {
      await this[Symbol.asyncDispose]();
      throw error;
    });
    return this;
  }

  protected launchJava(source: string, classPath: string, isReady = async () => true): Promise<this> {
    // Java resolves names from this file alone.
    writeFileSync(join(this.directory, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`);
    const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xmx1g', '-cp', classPath];
    const properties = ['-Djdk.net.hosts.file=hosts', `-Djava.io.tmpdir=${this.directory}`];
    return this.launch({
      command: ['java', ...options, ...properties, join(import.meta.dirname, source), String(this.port)],
      isReady: ({ stdout }) => /^ready$/m.test(stdout) && isReady(),
    });
  }

  protected fetch(path: string, method = 'GET', body?: object): Promise<Response> {
    // A pooled connection would fail after a restart.
    const headers = { 'content-type': 'application/json', connection: 'close' };
    return fetch(this.url + path, { method, headers, body: body ? JSON.stringify(body) : null });
  }
}

export class SearchServer extends LoopbackServer {
  readonly settings: Settings = {
    'connector.class': 'io.confluent.connect.elasticsearch.ElasticsearchSinkConnector',
    'connection.url': this.url,
  };

  static async start(): Promise<SearchServer> {
    const classPath = await mavenClassPath('opensearch-2.19.3', [
      'org.opensearch:opensearch:2.19.3',
      'org.opensearch.plugin:transport-netty4-client:2.19.3',
      'org.apache.logging.log4j:log4j-core:2.21.0',
    ]);
    const server = new SearchServer('opensearch', await freePort());
    const isReady = async () => (await server.fetch('/_cluster/health?wait_for_status=yellow', 'GET')).ok;
    return server.launchJava('SearchNode.java', classPath, isReady);
  }

  async request<Body>(method: string, path: string, body?: object): Promise<Body> {
    const response = await this.fetch(path, method, body);
    if (!response.ok) throw new Error(`${method} ${path} failed: ${await response.text()}`);
    return (await response.json()) as Body;
  }

  async count(index: string): Promise<number> {
    await this.request('POST', `/${index}/_refresh?ignore_unavailable`);
    return (await this.request<{ count: number }>('GET', `/${index}/_count?ignore_unavailable`)).count;
  }

  /** Returns all documents by their ids. */
  async documents<Document>(index: string): Promise<Record<string, Document>> {
    type Found = { hits: { hits: { _id: string; _source: Document }[] } };
    const size = await this.count(index);
    if (size > 10_000) await this.request('PUT', `/${index}/_settings`, { max_result_window: size });
    const { hits } = await this.request<Found>('POST', `/${index}/_search?ignore_unavailable`, { size });
    return Object.fromEntries(hits.hits.map(({ _id, _source }) => [_id, _source]));
  }
}

export class HdfsServer extends LoopbackServer implements FileServer {
  readonly settings: Settings = {
    'connector.class': 'io.confluent.connect.hdfs.HdfsSinkConnector',
    'hdfs.url': `webhdfs://127.0.0.1:${this.port}/base`,
    'hdfs.user': userInfo().username,
  };

  static async start(): Promise<HdfsServer> {
    const classPath = await mavenClassPath('hdfs-3.4.1', [
      'org.apache.hadoop:hadoop-client-minicluster:3.4.1',
      'org.slf4j:slf4j-simple:1.7.36',
      'javax.xml.bind:jaxb-api:2.3.1',
      'org.mockito:mockito-core:4.11.0',
    ]);
    return new HdfsServer('hdfs', await freePort()).launchJava('HdfsCluster.java', classPath);
  }

  async paths(directory: string): Promise<string[]> {
    type Listing = { FileStatuses?: { FileStatus: { pathSuffix: string; type: string }[] } };
    const { FileStatuses } = (await (await this.#get(directory, 'LISTSTATUS')).json()) as Listing;
    const paths: string[] = [];
    for (const { pathSuffix, type } of FileStatuses?.FileStatus ?? []) {
      const path = `${directory}/${pathSuffix}`;
      paths.push(...(type === 'FILE' ? [path] : await this.paths(path)));
    }
    return paths.sort();
  }

  async read(path: string): Promise<Buffer> {
    return Buffer.from(await (await this.#get(path, 'OPEN')).arrayBuffer());
  }

  #get(path: string, operation: string): Promise<Response> {
    return this.fetch(`/webhdfs/v1/base/${path.replace(/[^/]+/g, encodeURIComponent)}?op=${operation}`);
  }
}

const Bucket = 'bulk';
const [accessKey, readerKey, secretKey] = ['local', 'reader', 'local-secret'];

/** SeaweedFS with one bucket. */
export class S3Server extends LoopbackServer implements FileServer {
  readonly settings: Settings = {
    'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
    'store.url': this.url,
    's3.bucket.name': Bucket,
    'aws.access.key.id': accessKey,
    'aws.secret.access.key': secretKey,
  };
  /** SeaweedFS has no option to create these in its directory. */
  readonly #sockets: string[] = [];
  readonly #client = new S3({
    endpoint: this.url,
    region: 'us-west-2',
    forcePathStyle: true,
    credentials: { accessKeyId: accessKey, secretAccessKey: secretKey },
  });

  static async start(): Promise<S3Server> {
    const weed = await obtainProgram('weed', { conda: 'seaweedfs' });
    const server = new S3Server('seaweedfs', await freePort());
    const identities = [
      { name: 'local', credentials: [{ accessKey, secretKey }], actions: ['Admin'] },
      { name: 'reader', credentials: [{ accessKey: readerKey, secretKey }], actions: ['Read', 'List'] },
    ];
    writeFileSync(join(server.directory, 's3.json'), JSON.stringify({ identities }));
    const command = [weed, '-logtostderr', 'server', '-dir=.', '-ip=127.0.0.1', '-ip.bind=127.0.0.1'];
    command.push('-master.telemetry=false', '-master.electionTimeout=200ms', '-master.heartbeatInterval=50ms');
    command.push('-volume.max=100', '-volume.minFreeSpace=0', '-filer.localSocket=filer.sock');
    command.push('-s3', '-s3.config=s3.json', '-s3.port.iceberg=0', '-s3.localSocket=s3.sock');
    for (const part of ['master', 'volume', 'filer', 's3']) {
      command.push(`-${part}.port=${part === 's3' ? server.port : await freePort()}`);
      const grpcPort = await freePort();
      command.push(`-${part}.port.grpc=${grpcPort}`);
      server.#sockets.push(`/tmp/seaweedfs-${part}-grpc-${grpcPort}.sock`);
    }
    const isReady = async (): Promise<boolean> => {
      await server.#client.headBucket({ Bucket }).catch(() => server.#client.createBucket({ Bucket }));
      await server.#client.putObject({ Bucket, Key: 'ready', Body: 'ready' });
      return true;
    };
    return server.launch({ command, isReady });
  }

  /** The URL of an object store in the bucket. */
  storeUrl(prefix: string): string {
    return `s3://${Bucket}/${prefix}?endpoint=${this.url}`;
  }

  /** Returns the URL of an object store in a further bucket. */
  async createBucket(name: string): Promise<string> {
    await this.#client.createBucket({ Bucket: name });
    // SeaweedFS creates the volumes of a bucket during its first write, which a broker would not wait for.
    await this.#client.putObject({ Bucket: name, Key: 'ready', Body: 'ready' });
    await this.#client.deleteObject({ Bucket: name, Key: 'ready' });
    return `s3://${name}?endpoint=${this.url}`;
  }

  /** SeaweedFS also deletes a bucket that has objects. */
  async deleteBucket(name: string): Promise<void> {
    await this.#client.deleteBucket({ Bucket: name });
  }

  /** The variables with which a process can use `storeUrl`. */
  environment(isReadOnly = false): Record<string, string> {
    const AWS_ACCESS_KEY_ID = isReadOnly ? readerKey : accessKey;
    return { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY: secretKey, AWS_EC2_METADATA_DISABLED: 'true' };
  }

  async paths(directory: string): Promise<string[]> {
    const pages = paginateListObjectsV2({ client: this.#client }, { Bucket, Prefix: `${directory}/` });
    return (await Array.fromAsync(pages)).flatMap(({ Contents = [] }) => Contents.map(({ Key = '' }) => Key)).sort();
  }

  async read(Key: string): Promise<Buffer> {
    const { Body } = await this.#client.getObject({ Bucket, Key });
    return Buffer.from((await Body?.transformToByteArray()) ?? []);
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    for (const socket of this.#sockets) rmSync(socket, { force: true });
  }
}

const redisPassword = 'p@ss/word';

/** Redis with a password and an append-only file. */
export class RedisServer extends LoopbackServer {
  readonly settings: Settings = { 'redis.uri': `redis://:${encodeURIComponent(redisPassword)}@127.0.0.1:${this.port}` };
  readonly client: Redis = new Redis(this.port, '127.0.0.1', { password: redisPassword, lazyConnect: true });

  static async start(): Promise<RedisServer> {
    const program = await obtainProgram('redis-server', { debian: 'redis-server', conda: 'redis-server' });
    const server = new RedisServer('redis', await freePort());
    // The client reconnects after a kill.
    server.client.on('error', () => {});
    const options = {
      bind: '127.0.0.1',
      port: server.port,
      requirepass: redisPassword,
      appendonly: 'yes',
      appendfsync: 'always',
    };
    return server.launch({
      command: [program, ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)])],
      isReady: ({ stdout }) => stdout.includes('Ready to accept connections'),
    });
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    this.client.disconnect();
    await super[Symbol.asyncDispose]();
  }
}
