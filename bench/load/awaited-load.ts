import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { apis, decodeResponse, encodeRequest, FrameSplitter } from '@naru/kafka-protocol';
import { encodeBatch } from '@naru/record';
import { partitionsOf } from '../../tests/harness/topics.ts';
import type { System } from '../systems.ts';
import { emptySample, type Load, type Sample, type Workload } from './workloads.ts';

export const awaitedValue = Buffer.alloc(200, 'v');

export interface Writer {
  /** Writes one record, and resolves with the length of its partition, or with 0 if the record was refused. */
  write(): Promise<number>;
  close(): unknown;
}

/** Connects one writer to each of these partitions. */
export type Connect<Target> = (target: Target, topic: string, partitions: readonly number[]) => Promise<Writer[]>;

/** Many services, each of which has its own connection and waits for one record before it sends the next. */
export class AwaitedLoad<Target = System> implements Pick<Load, 'pid' | 'sample' | 'stop'> {
  readonly pid = process.pid;
  readonly #connect: Connect<Target>;
  #sample = emptySample();
  #failure: unknown;
  #stop: (() => Promise<number>) | undefined;

  constructor(connect: Connect<Target>) {
    this.#connect = connect;
  }

  async start(target: Target, topic: string, workload: Workload): Promise<void> {
    const partitions = Array.from({ length: workload.writers }, (_, i) => i % workload.partitions);
    const writers = await this.#connect(target, topic, partitions);
    const lengths = new Map<number, number>();
    const running: Promise<void>[] = [];
    let [isRunning, total] = [true, 0];
    const write = async (i: number): Promise<boolean> => {
      const [partition, sinceMs] = [partitions[i] as number, performance.now()];
      const length = await (writers[i] as Writer).write();
      if (length === 0) return false;
      lengths.set(partition, Math.max(length, lengths.get(partition) ?? 0));
      total++;
      this.#sample.acknowledged++;
      this.#sample.latencies.push(1_000 * (performance.now() - sinceMs));
      return true;
    };
    const repeat = async (i: number): Promise<void> => {
      while (isRunning) if (!(await write(i))) throw new Error('a record was refused');
    };
    this.#failure = undefined;
    this.#stop = async () => {
      isRunning = false;
      await Promise.all(running);
      await Promise.all(writers.map((writer) => writer.close()));
      await this.sample();
      const stored = lengths.values().reduce((sum, length) => sum + length, 0);
      if (stored !== total) throw new Error(`${total} records were acknowledged, but ${stored} are stored`);
      return total;
    };
    // A new partition may not be ready.
    for (const i of writers.keys()) for (let left = 100; !(await write(i)) && left > 0; left--) await delay(100);
    const fail = (error: unknown): void => {
      this.#failure ??= error;
    };
    for (const i of writers.keys()) running.push(repeat(i).catch(fail));
  }

  async sample(): Promise<Sample> {
    if (this.#failure !== undefined) throw this.#failure;
    const sample = this.#sample;
    this.#sample = emptySample();
    return sample;
  }

  /** Returns the number of records since the start. */
  async stop(): Promise<number> {
    return (await this.#stop?.()) ?? 0;
  }
}

export interface Caller<Response> {
  readonly socket: Socket;
  call(request: Uint8Array): Promise<Response>;
}

/** A connection with one request in flight. `split` returns a response once it is complete. */
export async function openCaller<Response>(
  host: string,
  port: number,
  split: (bytes: Buffer, socket: Socket) => Response | undefined,
): Promise<Caller<Response>> {
  const socket = connect({ host, port, noDelay: true });
  let waiting: PromiseWithResolvers<Response> | undefined;
  socket.on('data', (bytes: Buffer) => {
    const response = split(bytes, socket);
    if (response !== undefined) waiting?.resolve(response);
  });
  socket.on('error', (error) => waiting?.reject(error));
  socket.on('close', () => waiting?.reject(new Error('the server closed the connection')));
  await once(socket, 'connect');
  const call = (request: Uint8Array): Promise<Response> => {
    waiting = Promise.withResolvers();
    if (socket.destroyed) waiting.reject(new Error('the connection is closed'));
    else socket.write(request);
    return waiting.promise;
  };
  return { socket, call };
}

/** Each request in Kafka's protocol is encoded once, so the servers set the rate. */
export const preparedWriters: Connect<System> = async ({ clientSettings }, topic, partitions) => {
  if ('security.protocol' in clientSettings) throw new Error("prepared requests need plaintext; add the prefix 'sdk-'");
  await using client = new Client({ ...clientSettings, logger: false });
  const { brokers } = await client.admin().describeCluster();
  const described = await partitionsOf(client, topic);
  const records = encodeBatch({ records: [{ key: null, value: awaitedValue, timestampMs: Date.now() }] });
  return await Array.fromAsync(partitions, async (index) => {
    const leader = described.find(({ partition }) => partition === index)?.leader;
    const { host, port } = brokers.find(({ id }) => id === leader)!;
    const frames = new FrameSplitter(2 ** 20);
    const { socket, call } = await openCaller(host, port, (bytes) => {
      frames.push(bytes);
      return frames.next();
    });
    const produce = { acks: -1, timeoutMs: 30_000, topics: [{ name: topic, partitions: [{ index, records }] }] };
    const request = Buffer.concat(encodeRequest(apis.produce, 7, 1, 'bench', produce));
    const write = async (): Promise<number> => {
      const result = decodeResponse(apis.produce, 7, await call(request)).response.topics[0]?.partitions[0];
      return result?.errorCode === 0 ? Number(result.baseOffset) + 1 : 0;
    };
    return { write, close: () => socket.destroy() };
  });
};

/** Each writer has a client with default settings, which uses gRPC with Naru and Kafka's protocol with Kafka. */
export const sdkWriters: Connect<System> = async ({ clientSettings }, topic, partitions) =>
  partitions.map((partition) => {
    const client = new Client({ ...clientSettings, logger: false });
    const producer = client.producer();
    const write = async (): Promise<number> =>
      Number((await producer.send({ topic, partition, value: awaitedValue })).offset) + 1;
    return { write, close: () => client.close() };
  });
