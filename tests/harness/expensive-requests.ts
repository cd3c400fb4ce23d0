import { consoleUrl } from '@naru/cli';
import {
  type Api,
  apis,
  type Decoded,
  decodeResponse,
  type Encodable,
  encodeRequest,
  type Fields,
  FrameSplitter,
} from '@naru/kafka-protocol';
import { BatchBuilder, type Compression } from '@naru/record';
import { createRpc, type RpcChannel } from '@naru/rpc';
import type { Address, Connection } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import type { LocalCluster } from './local-cluster.ts';

export const mebibyte = 1_048_576;

/** A batch of `count` records whose values are `valueBytes` zeros each. */
export function zerosBatch(valueBytes: number, count = 1, compression: Compression = 'zstd'): Uint8Array {
  const builder = new BatchBuilder({ compression });
  const value = Buffer.alloc(valueBytes);
  for (let i = 0; i < count; i++) builder.append(Buffer.from('k'), value, Date.now());
  return builder.close();
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

/** Sends requests that no ordinary client would send to the first broker of a local cluster, on both protocols. */
export class ExpensiveRequests implements AsyncDisposable {
  readonly address: Address;
  readonly #runtime = createNodeRuntime();
  readonly #consoleUrl: string;
  readonly #connections: Connection[] = [];
  readonly #channels: RpcChannel[] = [];

  constructor(cluster: LocalCluster | { readonly bootstrapServers: string; readonly consoleUrl: string }) {
    const [host = '', port] = (cluster.bootstrapServers.split(',')[0] as string).split(':');
    this.address = { host, port: Number(port) };
    this.#consoleUrl = 'layout' in cluster ? consoleUrl(cluster.layout) : cluster.consoleUrl;
  }

  /** Sends a request `times` times on a new connection, and returns the last response. Rejects if it is closed. */
  async kafka<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
    times = 1,
  ): Promise<Decoded<Response>> {
    const connection = await this.#connect();
    const frames = new FrameSplitter(100 * mebibyte);
    let left = times;
    const last = await new Promise<Uint8Array>((resolve, reject) => {
      connection.handle({
        onData: (bytes) => {
          frames.push(bytes);
          for (let frame = frames.next(); frame !== undefined; frame = frames.next()) if (--left === 0) resolve(frame);
        },
        onClose: () => reject(new Error('the broker closed the connection')),
      });
      const frame = Buffer.concat(encodeRequest(api as Api<Request, Fields>, version, 1, 'expensive', request));
      connection.write([Buffer.concat(range(times).map(() => frame))]);
    });
    connection.destroy();
    return decodeResponse(api as Api<Fields, Response>, version, last).response;
  }

  async grpc(): Promise<RpcChannel> {
    const channel = await createRpc(this.#runtime).connect(this.address, { timeoutMs: 30_000 });
    this.#channels.push(channel);
    return channel;
  }

  /** Sends the same batch to the first `partitions` partitions in one request. */
  async produce(name: string, partitions: number, records: Uint8Array) {
    const topics = [{ name, partitions: range(partitions).map((index) => ({ index, records })) }];
    const response = await this.kafka(apis.produce, 9, { acks: 1, timeoutMs: 30_000, topics });
    return response.topics.flatMap((topic) => topic.partitions);
  }

  async validateTopics(count: number, numPartitions: number) {
    const topics = range(count).map((i) => ({
      name: `new.${i}`,
      numPartitions,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    return (await this.kafka(apis.createTopics, 7, { topics, timeoutMs: 60_000, validateOnly: true })).topics;
  }

  /** Opens a connection that sends 50 fetches of up to 50 MiB from partition 0, and never reads. */
  async fetchWithoutReading(topic: string): Promise<void> {
    const connection = await this.#connect();
    connection.pause();
    connection.handle({ onData: () => {}, onClose: () => {} });
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 50 * mebibyte }];
    const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * mebibyte, topics: [{ topic, partitions }] };
    const frame = Buffer.concat(encodeRequest(apis.fetch, 11, 1, 'expensive', request));
    connection.write([Buffer.concat(range(50).map(() => frame))]);
  }

  async console(path: string): Promise<unknown> {
    const response = await fetch(`${this.#consoleUrl}/api/${path}`);
    if (!response.ok) throw new Error(`the console returned ${response.status}: ${await response.text()}`);
    return response.json();
  }

  /** The value of a metric without labels. */
  async metric(name: string): Promise<number> {
    const text = await (await fetch(new URL('/metrics', this.#consoleUrl))).text();
    const value = new RegExp(`^${name} (\\S+)`, 'm').exec(text)?.[1];
    if (value === undefined) throw new Error(`the broker has no metric ${name}`);
    return Number(value);
  }

  /** Closes the connections of Kafka's protocol. */
  disconnect(): void {
    for (const connection of this.#connections.splice(0)) connection.destroy();
  }

  /** Closes all connections. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect();
    await Promise.all(this.#channels.splice(0).map((channel) => channel.close()));
  }

  async #connect(): Promise<Connection> {
    const connection = await this.#runtime.network.connect(this.address);
    this.#connections.push(connection);
    return connection;
  }
}
