import type { Socket } from 'node:net';
import { type Address, formatAddress, type Timers } from '@naru/runtime';
import { shareMethod } from '../calls/share-method.ts';
import { SharedCalls } from '../calls/shared-calls.ts';
import type { CallRequest, CallResponse } from '../generated/naru/rpc/v1/calls.ts';
import type { Method, StreamMethod, UnaryMethod } from '../method.ts';
import type { RpcChannel, RpcLimits, RpcStream } from '../rpc.ts';
import { RpcError } from '../status.ts';
import { failedStream } from '../stream/failed-stream.ts';
import { type CallOptions, unaryCall } from '../stream/unary-call.ts';
import { WaitingCalls } from '../stream/waiting-calls.ts';
import type { Dialed } from './handshake.ts';
import { clientIdHeader, timeoutHeader } from './status-headers.ts';

/** The time that the peer has to receive the remaining bytes of a closing connection. */
export const closeLingerMs = 1_000;

/** The part of a connection that its streams use. */
export interface StreamConnection {
  readonly limits: RpcLimits;
  readonly timers: Timers;
  /** Distinguishes a lost connection from the end of a single stream. */
  isGone(): boolean;
}

/** The client side of one connection: stream limits, waiting calls and closing. Subclasses open the streams. */
export abstract class SocketChannel implements RpcChannel {
  readonly remote: Address;
  readonly limits: RpcLimits;
  readonly timers: Timers;
  protected readonly socket: Socket;
  readonly #clientId: string | undefined;
  readonly #closeCallbacks: (() => void)[] = [];
  readonly #waitingCalls: WaitingCalls;
  #sharedCalls: SharedCalls | undefined;
  #openStreams = 0;
  /** Set when the channel can no longer open streams. */
  #closeReason: RpcError | undefined;
  #closed = false;

  constructor({ connection: { socket }, address, limits, time, clientId }: Dialed) {
    this.remote = address;
    this.limits = limits;
    this.timers = time.timers;
    this.socket = socket;
    this.#clientId = clientId;
    this.#waitingCalls = new WaitingCalls(time, limits.concurrentStreamsMax);
  }

  /** False if the connection is closing or lost, even if no event has reported that yet. */
  protected abstract isUsable(): boolean;
  /** Opens a stream. The subclass calls `streamClosed` once when the stream no longer counts against the limit. */
  protected abstract openStream<Request, Response>(
    method: Method<Request, Response>,
    metadata: Readonly<Record<string, string>>,
  ): RpcStream<Request, Response>;

  get closed(): boolean {
    return this.#closed || this.#closeReason !== undefined;
  }

  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const begin = (left: CallOptions): Promise<Response> =>
      unaryCall(this.#open(method, left.timeoutMs), request, left, this.timers);
    const alone = (): Promise<Response> =>
      this.closed ? begin(options) : this.#waitingCalls.call(this.#openStreams, options, begin);
    return this.#sharedCalls === undefined ? alone() : this.#sharedCalls.call(method, request, options, alone);
  }

  shareCalls(): void {
    const open = (): RpcStream<CallRequest, CallResponse> => this.open(shareMethod);
    this.#sharedCalls ??= new SharedCalls(open, this.timers, this.limits.concurrentStreamsMax);
  }

  open<Request, Response>(method: StreamMethod<Request, Response>): RpcStream<Request, Response> {
    return this.#open(method, undefined);
  }

  onClose(callback: () => void): void {
    if (this.#closed) queueMicrotask(callback);
    else this.#closeCallbacks.push(callback);
  }

  close(): Promise<void> {
    this.rejectNewStreams('this client closed the connection');
    // Destroying the HTTP/2 session would first cancel every stream, but the server must see a closed connection.
    this.socket.destroySoon();
    const timer = this.timers.after(closeLingerMs, () => this.socket.destroy());
    return new Promise((resolve) => {
      this.onClose(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  protected streamClosed(): void {
    this.#openStreams -= 1;
    this.#waitingCalls.streamClosed(this.#openStreams);
  }

  protected rejectNewStreams(reason: string): void {
    this.#closeReason ??= new RpcError('unavailable', `${formatAddress(this.remote)}: ${reason}`);
    this.#waitingCalls.fail(this.#closeReason);
  }

  protected connectionClosed(): void {
    if (this.#closed) return;
    this.rejectNewStreams('the connection closed');
    this.#closed = true;
    for (const callback of this.#closeCallbacks.splice(0)) callback();
  }

  #open<Request, Response>(
    method: Method<Request, Response>,
    timeoutMs: number | undefined,
  ): RpcStream<Request, Response> {
    const error = this.#openError();
    if (error !== undefined) return failedStream(error);
    const metadata: Record<string, string> = {};
    if (this.#clientId !== undefined) metadata[clientIdHeader] = this.#clientId;
    if (timeoutMs !== undefined) metadata['grpc-timeout'] = timeoutHeader(timeoutMs);
    const stream = this.openStream(method, metadata);
    this.#openStreams += 1;
    return stream;
  }

  #openError(): RpcError | undefined {
    if (this.#closeReason !== undefined) return this.#closeReason;
    if (!this.isUsable()) return lostConnection();
    if (this.#openStreams < this.limits.concurrentStreamsMax) return undefined;
    return new RpcError('resource-exhausted', `${this.#openStreams} streams are open on the connection`);
  }
}

export function lostConnection(): RpcError {
  return new RpcError('unavailable', 'the connection closed');
}
