import type { RpcStream, StreamMethod } from '@naru/rpc';
import { DisconnectError, type KafkaError } from '../errors.ts';
import { errorFromRpc } from '../errors-from-wire.ts';
import type { Throttle } from '../kafka/throttles.ts';
import { TranslatedStream } from '../kafka/translated-stream.ts';
import type { BrokerLink } from './broker-link.ts';
import { PendingRequest } from './pending-request.ts';

export interface BrokerStreamEvents<Response> {
  /** Called for each response. */
  onResponse(response: Response): void;
  /** Called whenever the stream becomes writable. */
  onWritable(): void;
  /** The stream has ended, or the connection could not be opened. Requests that were sent on it may have arrived. */
  onBroken(error: KafkaError): void;
}

/** The stream of one method to one broker. The stream is opened on demand, and reopened after a failure. */
export class BrokerStream<Request, Response> {
  readonly #brokerId: number;
  readonly #link: BrokerLink;
  readonly #method: StreamMethod<Request, Response>;
  readonly #events: BrokerStreamEvents<Response>;
  #stream: RpcStream<Request, Response> | undefined;
  #isOpening = false;
  #isBlocked = false;
  #wait: PendingRequest | undefined;

  constructor(
    { brokerId, link }: { readonly brokerId: number; readonly link: BrokerLink },
    method: StreamMethod<Request, Response>,
    events: BrokerStreamEvents<Response>,
  ) {
    this.#brokerId = brokerId;
    this.#link = link;
    this.#method = method;
    this.#events = events;
  }

  get isOpen(): boolean {
    return this.#stream !== undefined;
  }

  /** The stream is open and not blocked by back-pressure. */
  get isWritable(): boolean {
    return this.#stream !== undefined && !this.#isBlocked;
  }

  /** The bytes that have not been passed to the connection yet. */
  get pendingBytes(): number {
    return this.#stream?.pendingBytes ?? 0;
  }

  /** Grows while a response arrives. */
  get receivedBytes(): number {
    return this.#stream?.receivedBytes ?? 0;
  }

  /** The throttle that currently delays requests. With gRPC, brokers throttle through flow control instead. */
  get throttle(): Throttle | undefined {
    return this.#stream instanceof TranslatedStream ? this.#stream.throttle : undefined;
  }

  /** Connects unless the stream is open or connecting. `onWritable` or `onBroken` reports the result. */
  ensureOpen(): void {
    if (this.#stream !== undefined || this.#isOpening) return;
    this.#isOpening = true;
    this.#link.connect(this.#brokerId).then(
      (channel) => {
        this.#isOpening = false;
        const stream = channel.open(this.#method);
        this.#stream = stream;
        this.#wait = undefined;
        stream.handle({
          onMessage: (response) => this.#events.onResponse(response),
          onDrain: () => {
            this.#isBlocked = false;
            this.#wait = undefined;
            this.#events.onWritable();
          },
          onEnd: () => stream.end(),
          onClose: (error) => {
            if (this.#stream === stream) this.#onBroken(error);
          },
        });
        if (this.#stream === stream) this.#events.onWritable();
      },
      (error) => {
        this.#isOpening = false;
        this.#onBroken(error);
      },
    );
  }

  /** The wait for the stream to become writable. It begins with the first call, and outlasts failed connections. */
  wait(nowMs: number, previousDelayMs: number): PendingRequest {
    this.#wait ??= new PendingRequest(nowMs, { previousDelayMs });
    return this.#wait;
  }

  /** Sends a request, even when the stream is not writable. Does nothing when it is not open. */
  send(request: Request): void {
    if (this.#stream?.send(request) === false) this.#isBlocked = true;
  }

  /** Ends the request side of the stream. Pending requests still receive responses. */
  end(): void {
    this.#stream?.end();
  }

  /** Closes the connection after a request has timed out, so that later requests cannot overtake that request. */
  reset(): void {
    this.#link.reset();
    this.#stream?.fail();
  }

  #onBroken(cause: unknown): void {
    this.#stream = undefined;
    this.#isBlocked = false;
    const context = { broker: this.#brokerId };
    const isEnd = cause === undefined;
    this.#events.onBroken(
      isEnd ? new DisconnectError('the broker ended the stream', context) : errorFromRpc(cause, context),
    );
  }
}
