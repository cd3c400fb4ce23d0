import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Api,
  apis,
  type Decoded,
  decodeResponse,
  type Encodable,
  encodeRequest,
  type Fields,
  FrameSplitter,
  kafkaError,
} from '@naru/kafka-protocol';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import { mebibyte, range } from '../expensive-requests.ts';

export const host = '127.0.0.1';
/** The limit of every wait. It only ends a run that is stuck. */
export const patienceMs = 300_000;

/** A retriable error code, or a lost connection. */
export class Retriable extends Error {}

/** Throws the first error code at any depth of a response. */
export function orThrow<Response>(response: Response): Response {
  if (typeof response !== 'object' || response === null || ArrayBuffer.isView(response)) return response;
  const { errorCode, errorMessage } = response as { errorCode?: number; errorMessage?: string };
  if (errorCode) {
    const { name, retriable } = kafkaError(errorCode);
    throw new (retriable ? Retriable : Error)(name, { cause: errorMessage });
  }
  for (const part of Object.values(response)) orThrow(part);
  return response;
}

export async function retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (const deadlineMs = performance.now() + patienceMs; ; await sleep(500)) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof Retriable) || performance.now() > deadlineMs) throw error;
    }
  }
}

/** Visits the numbers below `count`, `width` at a time, until one visit fails. */
export async function inParallel(count: number, width: number, visit: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await visit(next++);
  };
  try {
    await Promise.all(range(width).map(work));
  } finally {
    next = count;
  }
}

export function chunks<Item>(items: readonly Item[], length: number): Item[][] {
  return range(Math.ceil(items.length / length)).map((i) => items.slice(i * length, (i + 1) * length));
}

/** A connection with one request at a time. */
export class Line {
  readonly socket: Socket;
  #pending: PromiseWithResolvers<Uint8Array> | undefined;

  constructor(socket: Socket) {
    this.socket = socket.setNoDelay();
    const frames = new FrameSplitter(200 * mebibyte);
    socket.on('data', (bytes: Buffer) => {
      frames.push(bytes);
      const frame = frames.next();
      if (frame !== undefined) this.#pending?.resolve(frame);
    });
    socket.on('error', () => {});
    socket.on('close', () => this.#pending?.reject(new Retriable('connection closed', { cause: socket.errored })));
  }

  /** Throws if any part of the response has an error. */
  readonly call: Line['send'] = async (...request) => orThrow(await this.send(...request));

  async send<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
    clientId = 'aged',
  ): Promise<Decoded<Response>> {
    if (this.socket.destroyed) throw new Retriable('connection closed');
    this.#pending = Promise.withResolvers();
    this.socket.write(Buffer.concat(encodeRequest(api as Api<Request, Fields>, version, 1, clientId, request)));
    return decodeResponse(api as Api<Fields, Response>, version, await this.#pending.promise).response;
  }
}

export const stateTopics = { group: '__consumer_offsets', transaction: '__transaction_state' } as const;

/**
 * Sends Kafka's requests without the state that the SDK keeps for each producer and group. A broker handles most
 * requests of one connection in sequence, so each concurrent request has its own. A port identifies a broker.
 */
export class Wire implements Disposable {
  readonly #ports: readonly number[];
  readonly #clientId: () => string;
  readonly #idle = new Map<number, Line[]>();
  readonly #leaders = new Map<string, Promise<number[]>>();
  #forgottenMs = 0;
  #turn = 0;
  #isClosed = false;

  /** `ports` is in the order of the broker ids. */
  constructor(ports: readonly number[], clientId = (): string => 'aged') {
    this.#ports = ports;
    this.#clientId = clientId;
  }

  any(): number {
    return this.#ports[this.#turn++ % this.#ports.length] as number;
  }

  /** The leader of each partition. */
  leaders(name: string): Promise<number[]> {
    const leaders = this.#leaders.get(name) ?? retry(() => this.#findLeaders(name));
    this.#leaders.set(name, leaders);
    return leaders;
  }

  async coordinator(kind: keyof typeof stateTopics, key: string): Promise<number> {
    const leaders = await this.leaders(stateTopics[kind]);
    return leaders[partitionOf(key, leaders.length)] as number;
  }

  async byCoordinator(kind: keyof typeof stateTopics, keys: readonly string[]): Promise<Map<number, string[]>> {
    const leaders = await this.leaders(stateTopics[kind]);
    return Map.groupBy(keys, (key) => leaders[partitionOf(key, leaders.length)] as number);
  }

  /** Makes one attempt, and throws if any part of the response has an error. */
  async call<Request extends Fields, Response extends Fields>(
    port: number,
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
  ): Promise<Decoded<Response>> {
    if (this.#isClosed) throw new Error('the client is closed');
    const idle = this.#idle.get(port) ?? [];
    this.#idle.set(port, idle);
    while (idle.at(-1)?.socket.destroyed) idle.pop();
    const line = idle.pop() ?? new Line(connect(port, host));
    try {
      return await line.call(api, version, request, this.#clientId());
    } catch (error) {
      if (performance.now() > this.#forgottenMs + 500) {
        this.#forgottenMs = performance.now();
        this.#leaders.clear();
      }
      throw error;
    } finally {
      idle.push(line);
    }
  }

  /** Closes the idle connections, which occupy memory of the brokers. */
  disconnect(): void {
    for (const lines of this.#idle.values()) for (const { socket } of lines.splice(0)) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.disconnect();
  }

  async #findLeaders(name: string): Promise<number[]> {
    const port = this.any();
    // The first lookup of a coordinator creates its topic.
    const keyType = Object.values<string>(stateTopics).indexOf(name);
    if (keyType >= 0) await this.call(port, apis.findCoordinator, 3, { key: 'any', keyType });
    const { topics } = await this.call(port, apis.metadata, 9, { topics: [{ name }], allowAutoTopicCreation: false });
    const partitions = topics.flatMap((topic) => topic.partitions).sort((a, b) => a.partitionIndex - b.partitionIndex);
    return partitions.map(({ leaderId }) => this.#ports[leaderId - 1] ?? port);
  }
}
