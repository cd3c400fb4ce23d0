import { formatMs, type Timers } from '@naru/runtime';
import type { CallRequest, CallResponse } from '../generated/naru/rpc/v1/calls.ts';
import type { UnaryMethod } from '../method.ts';
import type { RpcStream } from '../rpc.ts';
import { codeOfStatus, RpcError } from '../status.ts';
import { describe } from '../stream/message-stream.ts';
import type { CallOptions } from '../stream/unary-call.ts';
import { joined } from './share-method.ts';

/** Larger requests use a stream of their own, so that they do not delay other calls. */
const messageBytesMax = 65_536;
const nothing = new Uint8Array(0);

interface OpenCall {
  readonly onResponse: (response: CallResponse) => void;
  readonly fail: (error: RpcError) => void;
  /** Sends the call again, because the server does not support shared streams and has not seen it. */
  readonly repeat: () => void;
}

/**
 * Sends all calls over one stream, because opening and closing an HTTP/2 stream takes longer than most calls. If the
 * server rejects the shared stream, as the grpc-js transport does, each call uses its own stream.
 */
export class SharedCalls {
  readonly #open: () => RpcStream<CallRequest, CallResponse>;
  readonly #timers: Timers;
  readonly #openMax: number;
  readonly #calls = new Map<number, OpenCall>();
  #stream: RpcStream<CallRequest, CallResponse> | undefined;
  #nextId = 1;
  #isUnsupported = false;

  constructor(open: () => RpcStream<CallRequest, CallResponse>, timers: Timers, openMax: number) {
    this.#open = open;
    this.#timers = timers;
    this.#openMax = openMax;
  }

  /** `alone` makes the call on a stream of its own. */
  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    { timeoutMs, signal }: CallOptions,
    alone: () => Promise<Response>,
  ): Promise<Response> {
    if (this.#isUnsupported || this.#calls.size >= this.#openMax || signal?.aborted) return alone();
    const message = joined(method.request.encode(request));
    if (message.length > messageBytesMax) return alone();
    return new Promise((resolve, reject) => {
      const id = this.#nextId++;
      const ended = (): void => {
        this.#calls.delete(id);
        timer?.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const fail = (error: RpcError): void => {
        ended();
        reject(error);
      };
      const cancel = (error: RpcError): void => {
        fail(error);
        this.#stream?.send({ id, path: '', message: nothing });
      };
      const onAbort = (): void => cancel(new RpcError('cancelled', 'cancelled by the caller'));
      const onTimeout = (): void =>
        cancel(new RpcError('deadline-exceeded', `no response within ${formatMs(timeoutMs ?? 0)}`));
      const timer = timeoutMs === undefined ? undefined : this.#timers.after(timeoutMs, onTimeout);
      signal?.addEventListener('abort', onAbort, { once: true });
      const onResponse = (response: CallResponse): void => {
        ended();
        try {
          resolve(responseOf(method, response));
        } catch (error) {
          reject(error);
        }
      };
      const repeat = (): void => {
        ended();
        resolve(alone());
      };
      this.#calls.set(id, { onResponse, fail, repeat });
      this.#stream ??= this.#start();
      this.#stream.send({ id, path: method.path, message });
    });
  }

  #start(): RpcStream<CallRequest, CallResponse> {
    const stream = this.#open();
    stream.handle({
      onMessage: (response) => this.#calls.get(response.id)?.onResponse(response),
      onClose: (error = new RpcError('unavailable', 'the server has ended the stream of the call')) => {
        if (this.#stream === stream) this.#stream = undefined;
        this.#isUnsupported ||= error.code === 'unimplemented';
        for (const call of [...this.#calls.values()]) {
          if (this.#isUnsupported) call.repeat();
          else call.fail(error);
        }
      },
    });
    return stream;
  }
}

function responseOf<Response>(
  { response }: UnaryMethod<unknown, Response>,
  { status, errorMessage, message }: CallResponse,
): Response {
  if (status !== 0) throw new RpcError(codeOfStatus(status), errorMessage);
  try {
    return response.decode(message);
  } catch (cause) {
    throw new RpcError('invalid-argument', `malformed message: ${describe(cause)}`, { cause });
  }
}
