import type { Api, Decoded, Encodable, Fields } from '@naru/kafka-protocol';
import {
  brokerMethods,
  type NodeIdentity,
  type RpcChannel,
  type RpcStream,
  type StreamMethod,
  shareMethods,
  type UnaryMethod,
} from '@naru/rpc';
import type { Address, Timer } from '@naru/runtime';
import { UnsupportedVersionError } from '../errors.ts';
import { translationOf } from './calls/index.ts';
import type { ClientState } from './client-state.ts';
import type { WantedVersions } from './connection.ts';
import type { CallLimits, ConnectionPool } from './connection-pool.ts';
import { FetchStream } from './fetch-stream.ts';
import { ProduceStream } from './produce-stream.ts';
import { ShareStream } from './share-stream.ts';

const abortGraceMs = 1_000;

/** Implements the interface of a gRPC channel to a Naru broker on top of Kafka's protocol. */
export class KafkaChannel implements RpcChannel {
  readonly remote: Address;
  readonly #pool: ConnectionPool;
  readonly #state: ClientState;

  constructor(pool: ConnectionPool, state: ClientState) {
    this.remote = pool.remote;
    this.#pool = pool;
    this.#state = state;
  }

  get closed(): boolean {
    return this.#pool.isClosed;
  }

  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    limits: CallLimits = {},
  ): Promise<Response> {
    const translation = translationOf(method);
    if (translation === undefined) throw notTranslated(method.path);
    const pool = this.#pool;
    const send = (within: CallLimits): Promise<Response> =>
      pool.use(within, (connection) => translation.run(request, { connection, pool, state: this.#state }));
    return translation.needsResponse?.(request) ? this.#withLateAbort(limits, send) : send(limits);
  }

  /** Sends one of Kafka's requests without any translation. */
  send<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    limits: CallLimits,
    versions?: WantedVersions,
  ): Promise<Decoded<Response>> {
    return this.#pool.use(limits, (connection) => connection.call(api, request, versions));
  }

  open<Request, Response>({ path }: StreamMethod<Request, Response>): RpcStream<Request, Response> {
    let stream: RpcStream<unknown, unknown>;
    if (path === brokerMethods.produce.path) stream = new ProduceStream(this.#pool, this.#state);
    else if (path === brokerMethods.fetch.path) stream = new FetchStream(this.#pool);
    else if (path === shareMethods.shareFetch.path) stream = new ShareStream(this.#pool);
    else throw notTranslated(path);
    return stream as RpcStream<Request, Response>;
  }

  /** Verifies one connection now, and each other connection before its next use. */
  expect(broker: NodeIdentity, timeoutMs: number): Promise<void> {
    this.#pool.expected = broker;
    return this.#pool.connect(timeoutMs);
  }

  /** Calls share the pool from the start. */
  shareCalls(): void {}

  onClose(callback: () => void): void {
    void this.#pool.ended.then(callback);
  }

  async close(): Promise<void> {
    this.#pool.close();
  }

  async #withLateAbort<Response>(
    limits: CallLimits,
    send: (limits: CallLimits) => Promise<Response>,
  ): Promise<Response> {
    const { signal } = limits;
    if (signal === undefined || signal.aborted) return send(limits);
    const late = new AbortController();
    let timer: Timer | undefined;
    const onAbort = (): void => {
      timer = this.#state.timers.after(abortGraceMs, () => late.abort());
    };
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      return await send({ ...limits, signal: late.signal });
    } finally {
      timer?.cancel();
      signal.removeEventListener('abort', onAbort);
    }
  }
}

function notTranslated(path: string): UnsupportedVersionError {
  const name = path.slice(path.lastIndexOf('/') + 1);
  return new UnsupportedVersionError(
    `Kafka's protocol has no ${name}; this call requires protocol: 'naru' and Naru brokers`,
  );
}
