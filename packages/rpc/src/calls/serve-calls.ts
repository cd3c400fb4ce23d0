import type { Binding } from '../binding.ts';
import type { CallRequest, CallResponse } from '../generated/naru/rpc/v1/calls.ts';
import type { Admit, RpcLimits, RpcStream, StreamContext } from '../rpc.ts';
import { RpcError, statusNumber } from '../status.ts';
import { describe, messageTooLarge } from '../stream/message-stream.ts';
import { errorForCaller, type ServeOptions, UnaryContext } from '../stream/serve.ts';
import { joined } from './share-method.ts';

export interface CallsHost {
  readonly bindings: ReadonlyMap<string, Binding>;
  readonly client: StreamContext & { readonly admit?: Admit | undefined };
  readonly limits: RpcLimits;
  readonly options: ServeOptions;
  /** A call has begun. */
  readonly onCall: () => void;
}

/** The maximum overhead that a response adds to its message. */
const frameBytesMax = 64;

/** Serves the calls of a shared stream. */
export class ServedCalls {
  readonly #stream: RpcStream<CallResponse, CallRequest>;
  readonly #host: CallsHost;
  readonly #open = new Map<number, UnaryContext>();

  constructor(stream: RpcStream<CallResponse, CallRequest>, host: CallsHost) {
    this.#stream = stream;
    this.#host = host;
    stream.handle({
      onMessage: (request) => this.#received(request),
      onDrain: () => stream.resume(),
      onEnd: () => stream.end(),
      onClose: (error = new RpcError('cancelled', 'the caller has ended the stream')) => {
        for (const context of this.#open.values()) context.abort(error);
        this.#open.clear();
      },
    });
  }

  /** The number of calls that have no response yet. */
  get openCount(): number {
    return this.#open.size;
  }

  #received(request: CallRequest): void {
    const { id, path } = request;
    if (path === '') {
      const context = this.#open.get(id);
      this.#open.delete(id);
      context?.abort(new RpcError('cancelled', 'the caller cancelled'));
    } else if (this.#open.has(id) || this.#open.size >= this.#host.limits.concurrentStreamsMax) {
      this.#stream.fail(new RpcError('resource-exhausted', `call ${id} beside ${this.#open.size} open ones`));
    } else {
      this.#host.onCall();
      void this.#respond(request);
    }
  }

  async #respond({ id, path, message }: CallRequest): Promise<void> {
    const context = new UnaryContext(this.#host.client);
    this.#open.set(id, context);
    let response: CallResponse;
    try {
      response = { id, status: 0, errorMessage: '', message: await this.#serve(path, message, context) };
    } catch (error) {
      const { code, message: errorMessage } = errorForCaller(path, error, this.#host.options);
      response = { id, status: statusNumber[code], errorMessage, message: new Uint8Array(0) };
    }
    // A call that is no longer open was cancelled.
    if (this.#open.get(id) !== context) return;
    this.#open.delete(id);
    // Further calls of a client are delayed while it does not read its responses.
    if (!this.#stream.send(response)) this.#stream.pause();
  }

  async #serve(path: string, message: Uint8Array, context: UnaryContext): Promise<Uint8Array> {
    const { bindings, client, limits } = this.#host;
    const binding = bindings.get(path);
    if (binding?.kind !== 'unary') throw new RpcError('unimplemented', `no such method: ${path}`);
    const requestBytesMax = client.admit?.(path) ?? limits.messageBytesMax;
    if (message.length > requestBytesMax) throw messageTooLarge(message.length, requestBytesMax);
    const response = joined(binding.method.response.encode(await binding.handler(decoded(binding, message), context)));
    const responseBytesMax = limits.messageBytesMax - frameBytesMax;
    if (response.length > responseBytesMax) throw messageTooLarge(response.length, responseBytesMax);
    return response;
  }
}

function decoded({ method }: Binding, message: Uint8Array): unknown {
  try {
    return method.request.decode(message);
  } catch (cause) {
    throw new RpcError('invalid-argument', `malformed message: ${describe(cause)}`, { cause });
  }
}
