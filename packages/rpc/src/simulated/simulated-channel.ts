import { type Address, formatAddress, formatMs, type Network, type NetworkConnectOptions } from '@naru/runtime';
import type { Method, StreamMethod, UnaryMethod } from '../method.ts';
import type { RpcChannel, RpcLimits, RpcStream } from '../rpc.ts';
import { RpcError } from '../status.ts';
import { failedStream } from '../stream/failed-stream.ts';
import { describe } from '../stream/message-stream.ts';
import { type CallOptions, unaryCall } from '../stream/unary-call.ts';
import { type Time, WaitingCalls } from '../stream/waiting-calls.ts';
import { type Frame, frameKinds, preface } from './frames.ts';
import { SimulatedConnection } from './simulated-connection.ts';
import { SimulatedStream } from './simulated-stream.ts';

export const noDeadline = 0xffff_ffff;

/** The client side of one connection. */
export class SimulatedChannel implements RpcChannel {
  readonly remote: Address;
  /** Sent with every call. */
  clientId: string | undefined;
  readonly #time: Time;
  readonly #connection: SimulatedConnection;
  readonly #closeCallbacks: (() => void)[] = [];
  readonly #waitingCalls: WaitingCalls;
  #nextStream = 1;
  #closing = false;

  constructor(remote: Address, connection: SimulatedConnection, time: Time) {
    this.remote = remote;
    this.#connection = connection;
    this.#time = time;
    this.#waitingCalls = new WaitingCalls(time, connection.limits.concurrentStreamsMax);
  }

  get closed(): boolean {
    return this.#closing || this.#connection.closed;
  }

  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const begin = (left: CallOptions): Promise<Response> =>
      unaryCall(this.#open(method, left.timeoutMs), request, left, this.#time.timers);
    return this.closed ? begin(options) : this.#waitingCalls.call(this.#connection.streams.size, options, begin);
  }

  open<Request, Response>(method: StreamMethod<Request, Response>): RpcStream<Request, Response> {
    return this.#open(method, undefined);
  }

  /** Does nothing, because opening a simulated stream has no cost. */
  shareCalls(): void {}

  onClose(callback: () => void): void {
    if (this.#connection.closed) queueMicrotask(callback);
    else this.#closeCallbacks.push(callback);
  }

  close(): Promise<void> {
    if (!this.#closing) {
      this.#closing = true;
      const error = new RpcError('unavailable', 'this client closed the connection');
      this.#waitingCalls.fail(error);
      this.#connection.close(error);
    }
    return new Promise((resolve) => this.onClose(resolve));
  }

  streamClosed(): void {
    if (!this.closed) this.#waitingCalls.streamClosed(this.#connection.streams.size);
  }

  connectionClosed(): void {
    this.#waitingCalls.fail(new RpcError('unavailable', 'the connection closed'));
    for (const callback of this.#closeCallbacks.splice(0)) callback();
  }

  #open<Request, Response>(
    method: Method<Request, Response>,
    timeoutMs: number | undefined,
  ): RpcStream<Request, Response> {
    if (this.closed) return failedStream(new RpcError('unavailable', `${formatAddress(this.remote)}: closed`));
    const connection = this.#connection;
    if (connection.streams.size >= connection.limits.concurrentStreamsMax) {
      return failedStream(new RpcError('resource-exhausted', `${connection.streams.size} streams are open`));
    }
    const id = this.#nextStream++;
    const deadline = Buffer.allocUnsafe(4);
    deadline.writeUInt32BE(timeoutMs === undefined ? noDeadline : Math.min(Math.ceil(timeoutMs), noDeadline - 1));
    connection.sendFrame(frameKinds.open, id, [
      deadline,
      Buffer.from(this.clientId === undefined ? method.path : `${method.path}\n${this.clientId}`),
    ]);
    const codecs = { out: method.request, in: method.response };
    const stream = new SimulatedStream<Request, Response>(id, codecs, connection, (error) => {
      throw error;
    });
    connection.streams.set(id, stream);
    return stream;
  }
}

/** Resolves when the server has accepted the connection. Fails with `unavailable` and names the address. */
export async function connectSimulated(
  { network, clock, timers }: Time & { readonly network: Network },
  address: Address,
  limits: RpcLimits,
  { timeoutMs, tls }: NetworkConnectOptions & { readonly timeoutMs: number },
): Promise<SimulatedChannel> {
  const failure = (reason: string, cause?: unknown): RpcError =>
    new RpcError('unavailable', `cannot connect to ${formatAddress(address)}: ${reason}`, { cause });
  const connection = await network.connect(address, { timeoutMs, tls }).catch((cause: unknown) => {
    throw failure(describe(cause), cause);
  });
  return new Promise((resolve, reject) => {
    let channel: SimulatedChannel | undefined;
    const timer = timers.after(timeoutMs, () => {
      reject(failure(`no response within ${formatMs(timeoutMs)}`));
      link.destroy();
    });
    const link = new SimulatedConnection('client', connection, limits, timers, {
      onFrame: (frame: Frame) => {
        if (frame.kind !== frameKinds.hello || channel !== undefined) return;
        timer.cancel();
        channel = new SimulatedChannel(address, link, { clock, timers });
        resolve(channel);
      },
      onStreamClosed: () => channel?.streamClosed(),
      onClose: (error) => {
        timer.cancel();
        if (channel === undefined) reject(failure(error?.message ?? 'the connection closed', error));
        else channel.connectionClosed();
      },
    });
    link.start([]);
    link.sendRaw(preface);
  });
}
